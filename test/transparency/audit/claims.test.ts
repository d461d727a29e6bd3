/** The command for each claim of VERIFY.txt prints what VERIFY.txt says. */
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { toBase64 } from '../../../src/protocol/base/base64.ts';
import { utf8 } from '../../../src/protocol/base/bytes.ts';
import { leafHash } from '../../../src/protocol/tlog/merkle.ts';
import { inclusionProof, MemoryTree, treeRoot } from '../../../src/protocol/tlog/merkle-tree.ts';
import { inclusionCommand } from '../../../src/transparency/evidence/claims/commands.ts';
import { goodFleet } from '../../protocol/trust/world.ts';
import { readClaims, runClaim } from './claims.ts';
import { publishInto } from './publications.ts';
import { PublishedWorld } from './published.ts';
import { EvidenceSite } from './site.ts';

const BUSY_MS = 300_000;
let site: EvidenceSite;
beforeAll(async () => {
  site = await EvidenceSite.publish();
});
afterAll(() => site.remove());

describe('VERIFY.txt', () => {
  /**
   * These commands ask running programs, which this world lacks. test/transparency/audit/fleet.test.ts runs them.
   */
  const needsFleet = / --live |^holdfast (log audit|ceremony verify) |npm run release/;

  it(
    'says for every claim which command checks it, and what the command prints',
    async () => {
      const claims = readClaims(readFileSync(join(site.newest, 'VERIFY.txt'), 'utf8'));
      expect(claims.length).toBeGreaterThan(40);
      expect(claims.map(({ number }) => number)).toEqual(claims.map((_, i) => i + 1));
      const run = claims.filter(({ command }) => !needsFleet.test(command));
      expect(claims.length - run.length).toBe(3);
      for (const { number, command, expected } of run)
        expect({
          number,
          command,
          printed: await runClaim(command, site.newest, site.commands, site.rootFile),
        }).toEqual({
          number,
          command,
          printed: expected,
        });
    },
    BUSY_MS,
  );

  it(
    'gives commands that print something else when any of their files was replaced',
    async () => {
      const other = new PublishedWorld();
      await other.publish({ fleets: [goodFleet(3, 121)] });
      const theirs = await publishInto(join(site.root, 'others'), other, '2026-06-08T12:00:00Z');
      const claims = readClaims(readFileSync(join(site.newest, 'VERIFY.txt'), 'utf8')).slice(1);
      const swapped: readonly (readonly [string, string, string])[] = [
        ['signatures/witness.sig', 'signatures/witness.sig', 'pkeyutl'],
        ['signatures/witness.pem', 'signatures/log.pem', '"witness":"'],
        ['checkpoint.text', 'checkpoint.text', 'cmp - checkpoint.text'],
        ['entry.note', 'entry.note', 'cat entry.note'],
        ['entry.json', 'entry.json', 'head -c -1 entry.json'],
      ];
      for (const [file, from, mark] of swapped) {
        const here = site.copy();
        cpSync(join(theirs, from), join(here, file));
        const { command, expected } = claims.find(
          (one) => one.command.includes(mark) && one.command.includes(file.replace('checkpoint.text', '')),
        )!;
        expect([file, await runClaim(command, here, site.commands, site.rootFile)]).not.toEqual([
          file,
          expected,
        ]);
      }
    },
    BUSY_MS,
  );

  it('shows how to compute the root of any tree from any leaf', async () => {
    for (const [index, size] of [
      [0, 1],
      [0, 2],
      [1, 2],
      [2, 3],
      [0, 5],
      [4, 5],
      [3, 7],
      [6, 7],
      [9, 11],
    ] as const) {
      const leaves = Array.from({ length: size }, (_, i) => utf8(`leaf ${i}\n`));
      const tree = new MemoryTree();
      for (const leaf of leaves) tree.append(leafHash(leaf));
      const here = join(site.root, `leaf-${index}-${size}`);
      mkdirSync(here);
      writeFileSync(join(here, 'entry.note'), leaves[index]!);
      const command = inclusionCommand({ index, size, hashes: await inclusionProof(index, size, tree.read) });
      expect([index, size, await runClaim(command, here, site.commands, site.rootFile)]).toEqual([
        index,
        size,
        toBase64(await treeRoot(size, tree.read)),
      ]);
    }
  });
});
