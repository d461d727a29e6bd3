/** Backup and restore reuse their buffers. The content of one file must never appear in another. */
import { createHash, randomBytes, randomInt } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { archive } from '../../src/backup/create/archive.ts';
import { recipientOf } from '../../src/backup/format/key.ts';
import { restore } from '../../src/backup/restore/restore.ts';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import { Secret } from '../../src/protocol/base/secret.ts';
import { MIB } from '../sizes.ts';

const root = mkdtempSync(join(tmpdir(), 'holdfast-round-'));
afterAll(() => rmSync(root, { recursive: true, force: true }));
const at = (...path: string[]): string => join(root, ...path);

/**
 * Sizes around the limits of tar's blocks, of age's chunks and of what is sealed in one piece, and any
 * others.
 */
const sizes = [
  ...[
    0,
    1,
    511,
    512,
    513,
    65_535,
    65_536,
    65_537,
    ...[-1536, -1024, -512, 0, 1].map((more) => 2 * MIB + more),
    5 * MIB + 7,
  ],
  ...Array.from({ length: 60 }, () => randomInt(4 * MIB) >>> randomInt(20)),
];

const digests = (folder: string): Record<string, string> =>
  Object.fromEntries(
    readdirSync(folder)
      .sort()
      .map((name) => [
        name,
        createHash('sha256')
          .update(readFileSync(join(folder, name)))
          .digest('hex'),
      ]),
  );

it('a restore returns every byte of every file, whatever their sizes and however long their names', async () => {
  mkdirSync(at('folder'));
  for (const [i, size] of sizes.entries())
    writeFileSync(at('folder', `${i}-${'x'.repeat(i % 3 === 0 ? 240 : 5)}`), randomBytes(size));
  const key = new Secret(systemRandom(32));
  await archive(at('folder'), await recipientOf(key), at('store'), () => undefined);
  await restore({ from: at('store'), key }, at('back'), () => undefined);
  expect(digests(at('back'))).toEqual(digests(at('folder')));
});
