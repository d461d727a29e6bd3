/** Tests which host path is mounted into a container for the HSM's PKCS#11 module. */
import { expect, test } from 'vitest';
import { mountOf } from '../../../../src/operator/deployment/hosts/containers.ts';

const LIBRARIES = ['', '/usr', '/usr/local'].flatMap((prefix) =>
  ['lib', 'lib64', 'lib/x86_64-linux-gnu', 'lib/aarch64-linux-gnu'].map((name) => `${prefix}/${name}`),
);

test.each(['', '/opt', '/usr', ...LIBRARIES])(
  'a module in the system folder %s/ is mounted as a single file',
  (folder) => {
    expect(mountOf(`${folder}/p11.so`)).toBe(`${folder}/p11.so`);
  },
);

test.each(['/usr/safenet/lunaclient/lib', '/opt/nfast/toolkits/pkcs11', '/usr/lib/vendor'])(
  "a module in the vendor's folder %s is mounted with that folder",
  (folder) => expect(mountOf(`${folder}/p11.so`)).toBe(folder),
);
