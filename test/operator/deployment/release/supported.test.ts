/** Tests the one comparison of release numbers in the operator's tools. test/compat has the folders that it refuses. */
import { expect, test } from 'vitest';
import { requireSupportedRelease } from '../../../../src/operator/deployment/release/supported.ts';

const check = (version: string) => () => requireSupportedRelease({ file: 'release.tar', version });

test.each(['0.9.0', '0.9.12', '0.10.0', '0.10.0-rc.1', '0.11.0', '0.80.0', '1.0.0', '10.0.0'])(
  'release %s is supported, because its parts compare as numbers',
  (version) => expect(check(version)).not.toThrow(),
);

test.each(['0.1.0', '0.4.0', '0.8.0', '0.8.10'])('release %s is refused, with the way out', (version) => {
  expect(check(version)).toThrow(
    `release.tar is release ${version}, and this CLI manages only 0.9 and later`,
  );
  expect(check(version)).toThrow('docs/operate/upgrade.md');
});
