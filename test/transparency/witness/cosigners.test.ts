/** Collecting cosignatures. A cosigner that lies, hangs or is gone costs only its own line. */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { cosign, cosignatureTime } from '../../../src/protocol/tlog/cosignature.ts';
import { formatSignatureLine, type NoteSignature, parseNote } from '../../../src/protocol/tlog/note.ts';
import { parseAddCheckpoint } from '../../../src/transparency/witness/cosigner/add-checkpoint.ts';
import { RemoteCosigners } from '../../../src/transparency/witness/log/cosigners.ts';
import { cosignatureKey } from '../../protocol/tlog/keys.ts';
import { World } from '../../protocol/trust/world.ts';

const world = new World();
const key = cosignatureKey('third.example.net');
const traced: string[] = [];
const trace = {
  info: () => undefined,
  warn: (_: object, message: string) => void traced.push(message),
  error: (_: object, message: string) => void traced.push(message),
};

interface Answer {
  readonly status: number;
  readonly body: string;
}
/** What the cosigner does with a request: undefined if it never answers. */
let answering: (body: string) => Promise<Answer | undefined>;
const asked: number[] = [];
/** What it answers as a mirror, to one upload after the other. */
let uploads: Answer[] = [];
const server = createServer(async (request, response) => {
  const body = (await request.toArray()).join('');
  const isUpload = request.url === '/prefix/add-entries';
  if (!isUpload) asked.push(parseAddCheckpoint(body).old);
  const answer = isUpload ? uploads.shift() : await answering(body);
  if (answer !== undefined) response.writeHead(answer.status).end(answer.body);
});
let url = '';
beforeAll(async () => {
  for (let i = 0; i < 5; i += 1) await world.publish();
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/prefix/`;
});
afterAll(() => {
  server.close();
  server.closeAllConnections();
});

/** Answers as a witness that has cosigned `size` leaves of this log before. */
const honest = (size: number) => async (body: string) => {
  const { old, note } = parseAddCheckpoint(body);
  if (old !== size) return { status: 409, body: `${size}\n` };
  const other = cosignatureKey('someone.else');
  const lines = [
    await cosign(note.text, other.vkey, 1000, other.sign),
    await cosign(note.text, key.vkey, 1000, key.sign),
  ];
  return { status: 200, body: lines.map((line) => `${formatSignatureLine(line)}\n`).join('') };
};

async function collect(how: typeof answering, limitMs = 30_000, mirror = false, rounds = 1) {
  answering = how;
  traced.length = 0;
  asked.length = 0;
  const parties = new RemoteCosigners(
    [{ vkey: key.vkey, url, mirror, authority: undefined }],
    limitMs,
    trace,
  );
  const checkpoint = await world.checkpoint();
  const { text } = parseNote(checkpoint);
  const tree = {
    text,
    checkpoint,
    size: world.tree.size,
    read: world.tree.read,
    leaves: world.leaves.map(({ leaf }) => leaf),
  };
  const lines: NoteSignature[] = [];
  for (let i = 0; i < rounds; i += 1) lines.push(...(await parties.cosign(tree)));
  await parties.close();
  return { lines, text };
}

it("the log takes only the configured key's signature line from a cosigner's response", async () => {
  const { lines, text } = await collect(honest(0));
  expect(lines).toHaveLength(1);
  expect(cosignatureTime({ text, signatures: lines }, key.vkey)).toBe(1000);
});

it('the log omits cosignatures from its requests, because other witnesses accept only small requests', async () => {
  let names: string[] = [];
  await collect((body) => {
    names = parseAddCheckpoint(body).note.signatures.map(({ name }) => name);
    return honest(0)(body);
  });
  expect(names).toEqual([world.log.vkey.name]);
});

it('the log sends a consistency proof from the tree size that the cosigner names', async () => {
  expect((await collect(honest(3))).lines).toHaveLength(1);
  expect(asked).toEqual([0, 3]);
});

it('the log reports an error if a cosigner saw a larger tree, because the log may have been rolled back', async () => {
  expect((await collect(honest(99))).lines).toEqual([]);
  expect(traced).toEqual(['a cosigner signed a larger tree of this log']);
  expect(asked).toEqual([0]);
});

it.each<[string, typeof answering, number?]>([
  ['refuses', async () => ({ status: 403, body: 'no' })],
  ['answers 409 again and again', async () => ({ status: 409, body: '2\n' })],
  ['answers 409 with no size', async () => ({ status: 409, body: 'two' })],
  ['answers nothing of use', async () => ({ status: 200, body: 'thank you\n' })],
  ['answers too much', async () => ({ status: 200, body: 'x'.repeat(1_000_000) })],
  [
    'signs another checkpoint',
    async () => ({
      status: 200,
      body: `${formatSignatureLine(await cosign('other\n', key.vkey, 1000, key.sign))}\n`,
    }),
  ],
  ['never answers', async () => undefined, 300],
  ['takes most of the time for each of two answers', (body) => sleep(700, body).then(honest(3)), 1000],
])('the log continues without a cosigner that %s', async (_, how, limitMs) => {
  expect((await collect(how, limitMs)).lines).toEqual([]);
  expect(traced).toEqual(['a cosigner did not sign']);
});

it.each([
  ['asks for the same entries again', ['5\n2\n\n', '5\n2\n\n']],
  ['keeps only one entry of a package', ['5\n2\n\n', '5\n3\n\n']],
  ['has all entries and keeps asking', ['5\n5\n\n', '5\n5\n\n']],
  ['asks for entries that do not exist', ['5\n6\n\n']],
  ['waits for another tree', ['4\n2\n\n']],
  ['answers nonsense', ['5\n2\n']],
])('the log stops uploading to a mirror that %s', async (_, bodies) => {
  const unasked = { status: 500, body: '' };
  uploads = [...bodies.map((body) => ({ status: 409, body })), unasked];
  // Its answer to add-checkpoint has a cosignature, which says nothing of the entries.
  expect((await collect(honest(0), undefined, true)).lines).toEqual([]);
  expect([traced, uploads]).toEqual([['a cosigner did not sign'], [unasked]]);
});

it('the log reports an error if a mirror names a larger tree during the upload', async () => {
  uploads = [{ status: 409, body: '9\n2\n\n' }];
  expect((await collect(honest(0), undefined, true)).lines).toEqual([]);
  expect(traced).toEqual(['a cosigner signed a larger tree of this log']);
});

it('the log knows that a mirror accepted the checkpoint, even if the upload failed', async () => {
  uploads = [500, 500].map((status) => ({ status, body: '' }));
  await collect(async () => ({ status: 200, body: '' }), undefined, true, 2);
  expect(asked).toEqual([0, 5]);
});
