/** What of the host a container gets for its HSM's module. */
import { expect, test } from 'vitest';
import { mountOf } from '../../../../src/operator/deployment/hosts/containers.ts';

const LIBRARIES = ['', '/usr', '/usr/local'].flatMap((prefix) =>
  ['lib', 'lib64', 'lib/x86_64-linux-gnu', 'lib/aarch64-linux-gnu'].map((name) => `${prefix}/${name}`),
);

test.each(['', '/opt', '/usr', ...LIBRARIES])("the host's %s/ never hides the image's own", (folder) => {
  expect(mountOf(`${folder}/p11.so`)).toBe(`${folder}/p11.so`);
});

test.each(['/usr/safenet/lunaclient/lib', '/opt/nfast/toolkits/pkcs11', '/usr/lib/vendor'])(
  'a module comes with its folder %s',
  (folder) => expect(mountOf(`${folder}/p11.so`)).toBe(folder),
);
