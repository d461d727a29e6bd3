/** Copies for spares in a fleet of three real tokens, of which two are replaced. The tests build on each other. */
import { globSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { openToken } from '../../src/hsm/pkcs11/token.ts';
import { certifySpare } from '../../src/hsm/provisioning/certify-spare.ts';
import { drillSpare } from '../../src/hsm/provisioning/drill.ts';
import { MissingRecords } from '../../src/node/core/counters/missing-records.ts';
import { TokenLimits } from '../../src/node/core/counters/token-limits.ts';
import { enterEpoch } from '../../src/node/core/fleet/incarnation.ts';
import { takeoverTask } from '../../src/node/core/tasks/takeover.ts';
import { exportCopies, serveCopies } from '../../src/node/server/fleet-snapshots/copies-export.ts';
import { KnownSpares } from '../../src/node/server/replication/spares.ts';
import { servePages } from '../../src/platform/http/metrics.ts';
import { fastVerify } from '../../src/platform/openssl/verify.ts';
import { NO_ID } from '../../src/protocol/base/bytes.ts';
import { type Succession, verifySuccession } from '../../src/protocol/codec/succession.ts';
import type { Restored } from '../../src/protocol/fleet/entry-fields.ts';
import { LACKING_UNKNOWN } from '../../src/protocol/fleet/tokens.ts';
import { copiesIn } from '../../src/protocol/quorum/copies.ts';
import { TestFleet } from './fleet.ts';
import { Person, POLICY } from './person.ts';

const SECRET = new Uint8Array(32).fill(7);
const WAIT = { timeout: 120_000, interval: 100 };
const verify = fastVerify();
const folder = mkdtempSync(join(tmpdir(), 'holdfast-copies-'));

let at: TestFleet;
let known: KnownSpares;
let successions: Succession[];
const inForce = [0, 0, 0];
/** What each successor would tell the agent of an appliance. */
const lacking = new Map<number, number>();
const people: Record<string, Person> = {};

const labelOf = (node: number, incarnation: number) =>
  `node-${node}${incarnation ? `-spare-${incarnation}` : ''}`;

beforeAll(async () => {
  at = await TestFleet.make({
    spares: [labelOf(0, 1), labelOf(0, 2), labelOf(1, 1), labelOf(2, 1), labelOf(2, 2)],
  });
  known = new KnownSpares(at.fleet, verify, folder);
  successions = at.fleet.nodes.map(({ id }) => verifySuccession(at.fleet, id, [], verify));
  at.labelOf = (node) => labelOf(node, inForce[node]!);
  at.partsOf = async (node, token) => {
    const own = () => successions[node]!.incarnations[inForce[node]!]!;
    await enterEpoch(token.counters, own());
    const agent = {
      lastTakeover: async () => ({}),
      tookOver: async (count: string) => lacking.set(node, Number(count)),
    };
    return { chain: own().chain, spare: () => own().spare, spares: known, takeover: own().chain && agent };
  };
  for (const node of [0, 1, 2]) {
    await at.stop(node);
    await at.start(node);
    await voting(node);
  }
});

afterAll(async () => {
  await at?.close();
  rmSync(folder, { recursive: true });
});

const voting = (node: number) =>
  vi.waitFor(async () => expect((await at.service(node).health()).membership).toBe('voting'), WAIT);

async function makeSpare(node: number): Promise<void> {
  const spare = await openToken({ ...at.config(labelOf(node, inForce[node]! + 1)), workers: 1 });
  await spare.close();
  const { identityKey, sealingKey, description } = spare;
  const token = { model: description.model, class: description.class, simulated: true };
  const own = { sign: at.token(node).sign, sealing: 'aes-cbc' } as const;
  successions[node] = await certifySpare(successions[node]!, own, { identityKey, sealingKey, token });
  known.learn(successions[node].steps.map((step) => step.spare));
}

async function destroy(node: number): Promise<void> {
  await at.stop(node);
  at.forgetStore(node);
}

async function startSuccessor(node: number): Promise<void> {
  inForce[node]! += 1;
  await at.start(node, { resync: true });
  await voting(node);
}

async function deposit(name: string, policy = POLICY): Promise<Person> {
  const person = await Person.of(at, name);
  person.via = 2;
  expect(await person.deposit('271828', SECRET, policy)).toMatchObject({ kind: 'deposited' });
  people[name] = person;
  return person;
}

const counted = (expected: object) =>
  vi.waitFor(async () => expect(await at.service(2).shares()).toMatchObject(expected), WAIT);
const copiesAt = async (node: number, { slot }: Person) => (await at.store(node).load(slot))?.copies;

/** Recovers with these two nodes only. */
async function opensWithout(node: number, ...names: string[]): Promise<void> {
  at.cut(node);
  for (const name of names) {
    people[name]!.via = (node + 1) % 3;
    expect(await people[name]!.recover('271828'), name).toMatchObject({
      kind: 'opened',
      opened: { secret: SECRET },
    });
  }
  at.join(node);
}

test('a fleet without spare HSM tokens stores no share copies, and its share count lists no spares', async () => {
  const early = await deposit('early');
  await counted({ slots: [0, 0, 0, 1] });
  expect(await copiesAt(2, early)).toBeUndefined();
  expect(await at.service(2).shares()).not.toHaveProperty('spares');
});

test('a node copies its existing shares for a new spare HSM token, which counts as up to date once a peer has the copies', async () => {
  at.cut(0);
  await makeSpare(0);
  await vi.waitFor(async () => expect(await copiesAt(0, people['early']!)).toHaveLength(1), WAIT);
  await counted({ unreachable: [at.idOf(0)], spares: [{ hasSpare: true, lacking: 1 }, {}, {}] });
  at.join(0);
  const none = { hasSpare: false, lacking: 1 };
  await counted({ spares: [{ incarnation: 0, hasSpare: true, lacking: 0 }, none, none] });
});

test('share copies exported from a peer decrypt with the site’s own spare HSM token, and not with another site’s', async () => {
  const names = new Map([[at.idOf(0), 'node-0']]);
  const page = {
    type: 'application/json',
    method: 'POST',
    text: serveCopies(at.service(2), names, folder),
  } as const;
  const listener = await servePages({ '/copies': page }, { host: '127.0.0.1', port: 0 });
  const config = { dataDir: folder, metrics: listener.address };
  const file = join(folder, 'copies.jsonl');
  try {
    const atOnce = [file, `${file}.a`, `${file}.b`].map((out) => exportCopies(config, 'node-0', out));
    expect(await Promise.all(atOnce)).toEqual([1, 1, 1]);
    expect(globSync('export-*', { cwd: folder })).toEqual([]);
    await expect(exportCopies(config, 'nobody', `${file}.2`)).rejects.toMatchObject({ code: 'not-found' });
    // Somebody who reaches the listener and cannot write to the server's folder, also during an export.
    const stranger = { ...config, dataDir: mkdtempSync(join(folder, 'stranger-')) };
    await expect(exportCopies(stranger, 'node-0', `${file}.2`)).rejects.toMatchObject({
      code: 'not-allowed',
    });
    writeFileSync(join(folder, `export-${'0'.repeat(64)}`), '');
    await expect(exportCopies(stranger, 'node-0', `${file}.2`)).rejects.toMatchObject({
      code: 'not-allowed',
    });
  } finally {
    await listener.close(0);
  }
  const text = readFileSync(file, 'utf8');
  expect(statSync(file).mode & 0o777).toBe(0o600);
  for (const id of [people['early']!.slot, people['early']!.place.account]) expect(text).not.toContain(id);
  const [header = '', share = '', end = ''] = text.trim().split('\n');
  const drill = (label: string, ...lines: string[]) => drillSpare(at.config(label), lines);
  const spare = labelOf(0, 1);
  expect(await drill(spare, header, share, end)).toEqual({
    site: 'node-0',
    opened: 1,
    failed: 0,
    lacking: 0,
  });
  expect(await drill(labelOf(1, 1), header, share, end)).toMatchObject({ opened: 0, lacking: 1 });
  const damaged = JSON.stringify({ ...JSON.parse(share), digest: at.idOf(1) });
  expect(await drill(spare, header, damaged, end)).toMatchObject({ opened: 0, failed: 1 });
  await expect(drill(spare, header, share)).rejects.toMatchObject({ code: 'malformed' });
});

test('a spare that takes over gets the old HSM token’s shares, and those deposited while the site was down', async () => {
  await destroy(0);
  await deposit('meanwhile');
  await counted({ slots: [0, 0, 2, 0], spares: [{ lacking: 0 }, {}, {}] });
  await startSuccessor(0);
  await counted({ slots: [0, 0, 0, 2], spares: [{ incarnation: 1, hasSpare: false }, {}, {}] });
  await opensWithout(1, 'early', 'meanwhile');
});

test('a spare that has taken over can vote for a new deposit by using the share copy that the client made', async () => {
  at.cut(1);
  await deposit('late');
  at.join(1);
  await counted({ slots: [0, 0, 0, 3] });
});

test('shares survive a second replacement of an HSM token, and two replacement tokens alone can recover all keys', {
  tags: 'long',
}, async () => {
  for (const node of [0, 1]) await makeSpare(node);
  await deposit('sealed to a successor');
  const current = { hasSpare: true, lacking: 0 };
  await counted({ slots: [0, 0, 0, 4], spares: [current, current, {}] });
  for (const node of [0, 1]) {
    await destroy(node);
    await startSuccessor(node);
    await counted({ slots: [0, 0, 0, 4] });
  }
  await opensWithout(2, ...Object.keys(people));
  const recipients = copiesIn(await copiesAt(0, people['early']!)).map(({ recipient }) => recipient);
  expect(recipients.sort()).toEqual([1, 1, 2]);
});

test('a replacement HSM token that got a registration without its share copy decrypts the share when the copy arrives', {
  tags: 'long',
}, async () => {
  const { slot } = people['early']!;
  const { copies, ...bare } = (await at.service(2).member.proofOf(slot))!;
  const holding = async () => (await at.service(1).member.inventory(undefined, 9)).holdings;
  await destroy(1);
  at.cut(1);
  await at.start(1);
  await at.service(1).member.learn(bare);
  expect(await holding()).toMatchObject([{ slot, share: 'missing' }]);
  const foreign = (await copiesAt(2, people['late']!))!;
  await expect(at.service(1).member.learn({ ...bare, copies: foreign })).rejects.toThrow();
  const forged = copies!.map((copy) => ({ ...copy, signature: new Uint8Array(64).fill(1) }));
  await expect(at.service(1).member.learn({ ...bare, copies: forged })).rejects.toMatchObject({
    code: 'not-signed',
  });
  await at.service(1).member.learn({ ...bare, copies: copies! });
  expect(await holding()).toMatchObject([{ slot, share: 'held' }]);
  at.join(1);
  await voting(1);
});

test('share copies are removed when their generation is replaced, and when the shares are erased', {
  tags: 'long',
}, async () => {
  const early = people['early']!;
  const opened = await early.recover('271828');
  expect(opened.kind === 'opened' && (await early.remove(opened))).toMatchObject({ kind: 'deposited' });
  const locked = await deposit('locked', { ...POLICY, guesses: 1 });
  const whole = (await at.service(2).member.proofOf(locked.slot))!;
  expect(whole.copies).toBeDefined();
  await locked.recover('314159');
  await vi.waitFor(async () => expect((await at.store(2).load(locked.slot))?.erased).toBe(true), WAIT);
  await at.service(2).member.learn(whole);
  expect([await copiesAt(2, early), await copiesAt(2, locked)]).toEqual([undefined, undefined]);
});

test('a spare that takes over without share copies reports the old HSM token’s shares as lost', async () => {
  const lost = async (node: number) => (await at.service(node).health()).lostShares;
  // Without node 1, the certificate has the vote of node 2.
  at.cut(1);
  await deposit('never copied');
  at.join(1);
  await vi.waitFor(
    async () => expect(await at.store(1).load(people['never copied']!.slot)).toBeDefined(),
    WAIT,
  );
  at.cut(2);
  await makeSpare(2);
  await destroy(2);
  at.join(2);
  await startSuccessor(2);
  await vi.waitFor(() => expect(lacking.get(2)).toBeGreaterThanOrEqual(1), WAIT);
  expect(lacking.get(0)).toBe(0);
  await makeSpare(2);
  await vi.waitFor(async () => expect(await lost(2)).toBeGreaterThanOrEqual(1), WAIT);
  expect(await lost(0)).toBeUndefined();
});

/** What the successor of node 0, which has resynchronised, reports if its server hides all records. */
async function reportsAfter(last: number | undefined, restored?: Restored): Promise<number[]> {
  const reported: number[] = [];
  const agent = {
    lastTakeover: async () => ({ lacking: last }),
    tookOver: async (count: string) => reported.push(Number(count)),
  };
  const store = { changesAfter: async () => ({ changes: [], next: 0, head: 0 }) };
  const parts = { fleet: at.fleet, self: at.idOf(0), token: at.token(0), store };
  const limits = new TokenLimits(at.fleet, at.token(0).counters);
  const missing = new MissingRecords(parts as never, () => false);
  const driver = {
    membership: 'full',
    limits,
    missing,
    restore: { load: async () => undefined, own: restored },
  };
  await takeoverTask(parts as never, driver as never, agent, 1)(new AbortController().signal);
  return reported;
}

test('a slot that has counters in the HSM token but no record in the database is reported as a missing share', async () => {
  expect(await reportsAfter(undefined)).toEqual([Object.keys(people).length]);
});

test('a resynchronisation after a readmission or a restore leaves the number of missing shares unknown', async () => {
  expect(await reportsAfter(LACKING_UNKNOWN)).toEqual([]);
  expect(await reportsAfter(undefined, { entry: 2, snapshot: NO_ID, tokens: [] })).toEqual([LACKING_UNKNOWN]);
});

test('a replacement HSM token that is readmitted with an empty database reports its missing shares as unknown, not as zero', async () => {
  for (const node of [0, 1, 2]) await destroy(node);
  lacking.clear();
  at.readmit(2, [1, 2], [0]);
  await at.start(1);
  await startSuccessor(2);
  await vi.waitUntil(() => lacking.has(2), WAIT);
  expect(lacking.get(2)).toBe(LACKING_UNKNOWN);
});
