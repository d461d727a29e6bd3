/**
 * c2sp.org/tlog-witness, "sign-subtree", and cosignatures with ML-DSA-44, with a running witness on SoftHSM.
 */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { ml_dsa44 } from '@noble/post-quantum/ml-dsa.js';
import { Agent, request } from 'undici';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { toHex } from '../../../src/protocol/base/bytes.ts';
import { cosignatureTime } from '../../../src/protocol/tlog/cosignature.ts';
import { subtreeProof, treeRoot } from '../../../src/protocol/tlog/merkle-tree.ts';
import {
  formatNote,
  type Note,
  type NoteSignature,
  parseNote,
  parseSignatureLine,
} from '../../../src/protocol/tlog/note.ts';
import { parseVkey, type Vkey } from '../../../src/protocol/tlog/vkey.ts';
import { formatSignSubtree, newLog } from './other-log.ts';
import { askSigsum } from './others.ts';
import { addWitness, certify, makeWitnessFolder, type Running, setUp, start } from './witness-folder.ts';

/** Each start is a process, perhaps on a busy machine. */
const STARTS_MS = 300_000;
const site = makeWitnessFolder();
const [log, twin] = [newLog('log.example/one'), newLog('log.example/two')];
const LEAVES = [...'abcdefghijklmn'];
let running: Running;
let agent: Agent;
let keys: { readonly ed25519: Vkey; readonly mlDsa: Vkey };
/** The checkpoint of LEAVES: signed by the log, and cosigned with Ed25519 and ML-DSA-44. */
let cosigned: Note;

beforeAll(async () => {
  const witnessed = [{ vkey: log.vkey.text }, { vkey: twin.vkey.text }];
  addWitness(site, 'third', { name: 'third.example/w', keys: { mlDsa: 'seed' }, witnessed });
  const made = setUp(site, 'third');
  keys = { ed25519: parseVkey(made.witness), mlDsa: parseVkey(made.mlDsa!) };
  agent = new Agent({ connect: { ca: await certify(site, { third: made }) } });
  running = await start(site, 'third');
  cosigned = parseNote(
    (await log.checkpoint(LEAVES)) + (await post('add-checkpoint', await log.asking(LEAVES, 0))).text,
  );
}, STARTS_MS);
afterAll(async () => {
  await running?.stop();
  await agent?.close();
  site.remove();
});

async function post(call: string, body: string) {
  const answer = await request(`${running.url}/${call}`, { method: 'POST', dispatcher: agent, body });
  return { status: answer.statusCode, text: await answer.body.text() };
}
const statusOf = async (body: string) => (await post('sign-subtree', body)).status;
const hashOf = (leaves: readonly string[]) => treeRoot(leaves.length, log.tree(leaves).read);
const signedBy = (...signatures: NoteSignature[]): Note => ({ text: cosigned.text, signatures });

async function asking(from: number, end: number, note = cosigned, leaves = LEAVES): Promise<string> {
  const proof = await subtreeProof(from, end, leaves.length, log.tree(leaves).read);
  return formatSignSubtree(
    { start: from, end, hash: await hashOf(leaves.slice(from, end)) },
    proof,
    formatNote(note),
  );
}

/**
 * Expects one signature of [8, 13). The message is spelled out here, so that it does not depend on our code.
 */
async function expectSigned({ status, text }: { status: number; text: string }): Promise<void> {
  expect([status, text]).toEqual([200, expect.stringMatching(/^— third.example\/w \S+\n$/)]);
  const { keyId, signature } = parseSignatureLine(text.trimEnd());
  const u64 = (last: string) => last.padStart(8, '\0');
  const head = `subtree/v1\n\0\x0fthird.example/w${u64('')}\x0flog.example/one${u64('\x08')}${u64('\x0d')}`;
  const message = Buffer.concat([Buffer.from(head), await hashOf(LEAVES.slice(8, 13))]);
  expect([keyId, signature.subarray(0, 8)]).toEqual([keys.mlDsa.keyId, new Uint8Array(8)]);
  expect(ml_dsa44.verify(signature.subarray(8), message, keys.mlDsa.key)).toBe(true);
}

it('a witness with an ML-DSA-44 key cosigns a checkpoint with both keys, and shows both to monitors', async () => {
  for (const vkey of Object.values(keys))
    expect(Math.abs(cosignatureTime(cosigned, vkey)! - Date.now() / 1000)).toBeLessThan(600);
  const { body } = await request(
    `${running.url}/${createHash('sha256').update(log.origin).digest('hex')}/checkpoint`,
    {
      dispatcher: agent,
    },
  );
  expect(await body.text()).toBe(formatNote(cosigned));
});

it("Sigsum's client gets and verifies cosignatures, skips the line of ML-DSA-44, and reads refusals", async () => {
  const witness = {
    url: running.url,
    authority: readFileSync(site.path('ca.pem'), 'utf8'),
    key: toHex(keys.ed25519.key),
  };
  const ask = async (leaves: readonly string[], old: number) =>
    askSigsum(witness, await twin.asking(leaves, old));
  const now = { seconds: expect.closeTo(Date.now() / 1000, -4) };
  expect(await ask(LEAVES.slice(0, 3), 0)).toEqual(now);
  expect(await ask(LEAVES.slice(0, 9), 0)).toEqual({ knownSize: 3 });
  expect(await ask(LEAVES.slice(0, 9).with(0, 'X'), 3)).toEqual({
    refused: expect.stringContaining('422'),
  });
  expect(await ask(LEAVES.slice(0, 9), 3)).toEqual(now);
});

it('a witness signs a subtree of a checkpoint that it cosigned, with the time zero, also after the log grew', async () => {
  await expectSigned(await post('sign-subtree', await asking(8, 13)));
  expect((await post('add-checkpoint', await log.asking([...LEAVES, 'o'], LEAVES.length))).status).toBe(200);
  await expectSigned(await post('sign-subtree', await asking(8, 13, signedBy(cosigned.signatures[2]!))));
});

it('a signature of the whole tree as a subtree never counts as fresh, but is enough to request other subtrees', async () => {
  const whole = parseNote(
    `${cosigned.text}\n${(await post('sign-subtree', await asking(0, LEAVES.length))).text}`,
  );
  expect(cosignatureTime(whole, keys.mlDsa)).toBeUndefined();
  await expectSigned(await post('sign-subtree', await asking(8, 13, whole)));
});

it('a witness answers 400 to a range that is not a subtree of the checkpoint, and to an invalid request', async () => {
  const good = await asking(8, 13);
  const ranges = [
    '7 13',
    '8 8',
    '0 0',
    '13 8',
    '8 15',
    '08 13',
    '8  13',
    '8 13 14',
    '8',
    '-8 13',
    `0 ${2 ** 53}`,
  ];
  const hashes = (count: number) => good.replace(/\n.*?\n\n/s, `\n${`${'A'.repeat(43)}=\n`.repeat(count)}\n`);
  for (const bad of [
    ...ranges.map((range) => good.replace('8 13', range)),
    good.replace('subtree', 'old'),
    '',
    hashes(0),
    hashes(65),
  ])
    expect(await statusOf(bad), bad.slice(0, 40)).toBe(400);
  expect(await statusOf(hashes(64))).toBe(422);
});

it('a witness answers 422 if the hash of the subtree or any hash of its proof is wrong', async () => {
  const lines = (await asking(8, 13)).split('\n');
  expect(lines.indexOf('')).toBe(6);
  for (let i = 1; i < 6; i += 1)
    expect(await statusOf(lines.with(i, `${'A'.repeat(43)}=`).join('\n'))).toBe(422);
});

it('a witness answers 404 for a subtree of an unknown log, and 403 unless its ML-DSA-44 key cosigned the checkpoint', async () => {
  const [ofLog, ed25519, mlDsa] = cosigned.signatures as [NoteSignature, NoteSignature, NoteSignature];
  const ofOrigin = (origin: string) => ({
    text: cosigned.text.replace(log.origin, origin),
    signatures: [mlDsa],
  });
  expect(await statusOf(await asking(8, 13, ofOrigin('log.example/unknown')))).toBe(404);
  expect(await statusOf(await asking(8, 13, ofOrigin(twin.origin)))).toBe(403);
  expect(await statusOf(await asking(8, 13, signedBy(ofLog, ed25519)))).toBe(403);
  const forked = LEAVES.with(9, 'X');
  const fork = parseNote(await log.checkpoint(forked));
  expect(
    await statusOf(await asking(8, 13, { ...fork, signatures: [...fork.signatures, mlDsa] }, forked)),
  ).toBe(403);
});

it(
  'the ML-DSA-44 key stays the same after a restart, and a witness signs no subtrees unless its configuration asks for it',
  async () => {
    const config = JSON.parse(readFileSync(site.path('third', 'witness.json'), 'utf8'));
    const restart = async (mlDsa: string | undefined) => {
      await running.stop();
      site.write('third/witness.json', JSON.stringify({ ...config, keys: { mlDsa } }));
      running = await start(site, 'third');
    };
    await restart('seed');
    await expectSigned(await post('sign-subtree', await asking(8, 13)));
    await expect(restart('unmade')).rejects.toThrow(/is missing in the token/);
    await restart(undefined);
    expect(await post('sign-subtree', await asking(8, 13))).toEqual({
      status: 404,
      text: expect.stringContaining('keys.mlDsa'),
    });
  },
  STARTS_MS,
);

it('setup makes no new record for an ML-DSA-44 key that exists, even with a new witness key', () => {
  const config = JSON.parse(readFileSync(site.path('third', 'witness.json'), 'utf8'));
  site.write(
    'third/witness.json',
    JSON.stringify({ ...config, dataDir: 'empty', keys: { witness: 'new', mlDsa: 'seed' } }),
  );
  expect(() => setUp(site, 'third')).toThrow(/its record is not in/);
});
