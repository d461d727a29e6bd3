/**
 * A running witness against Go's sumdb/note and sumdb/tlog, which we did not write. They read its log over
 * HTTPS and prove every entry and every earlier tree. Our witness cosigns a log that Go keeps.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { request } from 'undici';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { toBase64 } from '../../../src/protocol/base/base64.ts';
import { verifyP256 } from '../../../src/protocol/registration/unlock.ts';
import { openCheckpoint } from '../../../src/protocol/tlog/checkpoint.ts';
import { consistencyProof, inclusionProof } from '../../../src/protocol/tlog/merkle-tree.ts';
import { formatProof } from '../../../src/protocol/tlog/proof.ts';
import { parseVkey, type Vkey } from '../../../src/protocol/tlog/vkey.ts';
import { makeBundle } from '../../../src/protocol/trust/bundle.ts';
import { openRoot } from '../../../src/protocol/trust/root-chain.ts';
import type { Seen } from '../../../src/protocol/trust/seen.ts';
import { requireTrusted } from '../../../src/protocol/trust/verdict.ts';
import { verifyBundle } from '../../../src/protocol/trust/verify.ts';
import { policyOf } from '../../../src/transparency/audit/tlog-policy.ts';
import { goProgram } from '../../interop/programs.ts';
import { sample } from '../../sweep.ts';
import { askTorchwood } from './others.ts';
import { TestLog } from './running-log.ts';

const program = goProgram('log-reader');
let at: TestLog;
/** The keys after log and witness replaced them. */
let renewedKeys: typeof at.vkeys | undefined;
let own: { readonly Skey: string; readonly Vkey: string };

beforeAll(async () => {
  own = JSON.parse(execFileSync(program, ['key'], { encoding: 'utf8' }));
  at = await TestLog.make();
  await at.restartThird((config) => ({
    ...config,
    witnessed: [...(config.witnessed ?? []), { vkey: own.Vkey }],
  }));
  await at.startKeeper();
  for (let i = 0; i < 5; i += 1) await at.admit();
  expect((await at.countersign()).status).toBe(200);
}, 600_000);
afterAll(() => at?.close());

const spell = ({ name, keyId, key }: Vkey) => ({
  Name: name,
  KeyId: Number.parseInt(keyId, 16),
  Key: toBase64(key),
});

/**
 * What Go makes of the log now.
 * @param skey the key of a log of its own, which the cosigner cosigns from its beginning
 */
function asGoReads(keys = at.vkeys, skey = '', olds: readonly number[] = []) {
  const { log, witness, operator, third } = keys;
  const input = JSON.stringify({
    Url: at.keeper.url,
    Authority: readFileSync(at.site.path('ca.pem'), 'utf8'),
    Vkey: log.text,
    Cosigners: [witness, operator, third].map(spell),
    Skey: skey,
    Olds: olds,
    Witness: spell(third),
    Third: at.third.url,
  });
  const go = JSON.parse(execFileSync(program, { input, encoding: 'utf8', maxBuffer: 2 ** 26 }));
  expect(go.Size).toBe(at.world.leaves.length);
  expect(go.Signers.sort()).toEqual([log, witness, operator, third].map(({ name }) => name).sort());
  expect(go.Entries).toEqual(at.world.leaves.map(({ text }) => text));
  expect(go.Earlier).toBe(at.world.leaves.length);
  expect(go.Olds ?? []).toEqual(olds);
  return go.Cosigned;
}

it('the Go tools read the log, verify proofs for all of it, and get their own log cosigned', () => {
  expect(asGoReads(at.vkeys, own.Skey)).toEqual([1, 7, 8, 40]);
});

it('Go still reads the log after log and witness replaced their keys, as do clients that pin the previous root', async () => {
  const before = at.vkeys;
  const bundleOf = async (roots: readonly string[]) => {
    const { tree, leaves } = at.world;
    const index = leaves.length - 1;
    const proof = formatProof({
      index,
      hashes: await inclusionProof(index, leaves.length, tree.read),
      checkpoint: await at.checkpoint(),
    });
    return makeBundle({ entry: leaves[index]!.text, proof, roots }).line;
  };
  const asClient = (line: string, seen?: Seen, consistency?: readonly Uint8Array[]) =>
    verifyBundle(line, {
      roots: at.roots,
      policy: { minCosigners: 1, allowSimulated: true },
      nowMs: Date.now(),
      purpose: { kind: 'register' },
      verify: verifyP256,
      seen,
      consistency,
    });
  const { seenAfter } = requireTrusted(asClient(await bundleOf([])));

  const renewed = at.renewKeys('2');
  const plan = { log: renewed.log!, witness: renewed.witness };
  const root = at.rotate(plan);
  await at.restartThird((config) => ({
    ...config,
    witnessed: [...(config.witnessed ?? []), { vkey: renewed.log! }],
  }));
  // The running witness has the old keys. It continues with the previous root, and says so.
  await at.admit();
  expect(at.keeper.output()).toContain('a root that was put there is not followed');
  const { size } = openCheckpoint(await at.checkpoint(), before.log);
  expect(size).toBe(6);

  await at.keeper.stop();
  await at.startKeeper();
  const now = { ...before, log: parseVkey(renewed.log!), witness: parseVkey(renewed.witness) };
  expect(openCheckpoint(await at.checkpoint(), now.log).size).toBe(6);
  expect((await at.countersign()).status).toBe(200);
  asGoReads(now);
  await at.admit();
  expect((await at.countersign()).status).toBe(200);
  asGoReads(now);
  renewedKeys = now;

  const line = await bundleOf([root]);
  const consistency = await consistencyProof(seenAfter.size, 7, at.world.tree.read);
  const verdict = asClient(line, seenAfter, consistency);
  expect(verdict.checks.filter(({ result }) => result === 'failed')).toEqual([]);
  expect(requireTrusted(verdict).seenAfter).toMatchObject({ origin: seenAfter.origin, size: 7 });
  // Attack: somebody goes on signing with the old, stolen keys.
  expect(asClient(await bundleOf([]), seenAfter).checks.find(({ result }) => result === 'failed')?.name).toBe(
    'inclusion',
  );
  const { statusCode } = await request(`${at.keeper.url}/roots/2.root.json`, { dispatcher: at.anyone });
  expect(statusCode).toBe(200);
}, 600_000);

/** Sizes of a partial tile. With more time, also at, before and after one and two full tiles. */
const SIZES = [
  ...sample([15, 16, 17], [255, 256, 257]),
  ...(process.env['HOLDFAST_LONG'] ? [511, 512, 513] : []),
];

it('Go reads a log with full and partial tiles, at every size around them, and proves earlier trees by the tiles of that time', async () => {
  const before: number[] = [at.world.leaves.length];
  for (const size of SIZES) {
    while (at.world.leaves.length < size) await at.admit();
    expect((await at.countersign()).status).toBe(200);
    asGoReads(renewedKeys, '', before);
    before.push(size);
  }
}, 1_800_000);

it('torchwood reads every entry of the running log, under the policy of its root', () => {
  const policy = policyOf(openRoot(readFileSync(at.site.path('keeper/roots/2.root.json'), 'utf8')), 1);
  const log = { url: at.keeper.url, authority: readFileSync(at.site.path('ca.pem'), 'utf8') };
  expect(askTorchwood(policy, log)).toEqual({ entries: at.world.leaves.map(({ text }) => text) });
});
