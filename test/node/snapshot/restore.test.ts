/**
 * Invariants 3 to 6 of docs/spec/restore.md. Accounts live generated histories while nodes lag. Then all tokens die, and two
 * spares restore the parts of two nodes, of which one is not their site's. The tests build on each other.
 */
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { RESTORE_SLOTS } from '../../../src/node/core/counters/token-limits.ts';
import { enterEpoch } from '../../../src/node/core/fleet/incarnation.ts';
import { RestoreState } from '../../../src/node/core/fleet-snapshots/restore-state.ts';
import type { SnapshotNode } from '../../../src/operator/fleet-snapshots/client.ts';
import { scanSnapshot } from '../../../src/operator/fleet-snapshots/file.ts';
import { planRestore } from '../../../src/operator/fleet-snapshots/proposal.ts';
import { restoreSnapshot } from '../../../src/operator/fleet-snapshots/restore.ts';
import { NO_ID } from '../../../src/protocol/base/bytes.ts';
import type { Restored } from '../../../src/protocol/fleet/entry-fields.ts';
import { inEra } from '../../../src/protocol/quorum/eras.ts';
import type { Proof } from '../../../src/protocol/quorum/record.ts';
import { TestFleet } from '../fleet.ts';
import { Person, POLICY } from '../person.ts';
import { SITES, SparedFleet, untilVoting } from './spared-fleet.ts';

const KEY = new Uint8Array(32).fill(7);
const SPARES = [0, 2];
const step = fc.record({
  action: fc.constantFrom('deposit', 'open', 'guess'),
  times: fc.integer({ min: 1, max: 9 }),
  lagging: fc.constantFrom(1, 2),
});
const histories = await fc.sample(fc.array(step, { minLength: 1, maxLength: 3 }), {
  numRuns: process.env['HOLDFAST_LONG'] === '1' ? 40 : 5,
});
histories.push([{ action: 'guess', times: 9, lagging: 1 }], [{ action: 'guess', times: 10, lagging: 2 }]);

let fleet: SparedFleet;
let next: TestFleet;
let restored: Restored | undefined;
let isEntryWithheld = false;
const accounts: { name: string; passcode: string; left: number }[] = [];
/** What the old fleet certified after the snapshot. */
const later = new Map<string, Proof>();

const nodes = (): SnapshotNode[] => SPARES.map((site) => fleet.node(site, next));
const restore = (at = nodes()): Promise<unknown> => restoreSnapshot(fleet.file, at, () => undefined);
const deposit = async (at: TestFleet, name: string, passcode: string) =>
  (await Person.of(at, name)).deposit(passcode, KEY);
const recover = async (name: string, passcode: string) => (await Person.of(next, name)).recover(passcode);

async function live(name: string, history: (typeof histories)[number]): Promise<void> {
  const account = { name, passcode: 'first', left: 10 };
  const person = await Person.of(fleet.first, name);
  await person.deposit(account.passcode, KEY);
  for (const [i, { action, times, lagging }] of history.entries()) {
    if (account.left === 0) break;
    fleet.first.cut(lagging);
    person.via = 0;
    if (action === 'deposit') {
      account.passcode = `passcode ${i}`;
      expect(await person.deposit(account.passcode, KEY)).toMatchObject({ kind: 'deposited' });
    }
    if (action === 'open') expect(await person.recover(account.passcode)).toMatchObject({ kind: 'opened' });
    const guesses = action === 'guess' ? Math.min(times, account.left) : 0;
    for (let n = 0; n < guesses; n += 1) await person.recover(`wrong ${n}`);
    account.left = guesses > 0 ? account.left - guesses : 10;
    fleet.first.join(lagging);
  }
  accounts.push(account);
}

/** As at a member that has learned the lock, but missed the guesses. */
async function keepOnlyLock(site: number, name: string): Promise<void> {
  const [store, { slot }] = [fleet.first.store(site), await Person.of(fleet.first, name)];
  await vi.waitUntil(async () => (await store.load(slot))?.lock, 60_000);
  const read = store.changesAfter.bind(store);
  vi.spyOn(store, 'changesAfter').mockImplementation(async (cursor, limit) => {
    const page = await read(cursor, limit);
    const changes = page.changes.map((change) => {
      const { attempt: _, ...proof } = change.proof;
      return change.slot === slot ? { ...change, proof } : change;
    });
    return { ...page, changes };
  });
}

async function restart(): Promise<void> {
  for (const site of SPARES) {
    if (next.isUp(site)) await next.stop(site);
    await next.start(site, { resync: true });
  }
}

/** A node starts the clock of its restore in a periodic task, a moment after its first vote. Time before that does not count. */
async function untilClocksRun(): Promise<void> {
  const tick = vi.spyOn(RestoreState.prototype, 'tick');
  const running = () =>
    tick.mock.contexts.filter((_, call) => tick.mock.settledResults[call]?.value === true);
  await vi.waitUntil(() => new Set(running()).size === SPARES.length, 60_000);
  tick.mockRestore();
}

beforeAll(async () => {
  fleet = await SparedFleet.make();
  fleet.announceSpares();
  const { first } = fleet;
  for (const name of ['ada', 'bob']) await deposit(first, name, 'before');
  for (const [i, history] of histories.entries()) await live(`user ${i}`, history);
  await live('locked', [{ action: 'guess', times: 10, lagging: 2 }]);
  for (const site of [1, 2]) await keepOnlyLock(site, 'locked');
  expect(await fleet.take([1, 2])).toMatchObject({ isRestorable: true, warnings: [] });
  first.cut(1);
  for (const name of ['ada', 'bob', 'bob', 'cyd']) {
    await deposit(first, name, 'later');
    later.set(name, (await first.service(0).member.proofOf((await Person.of(first, name)).slot))!);
  }
  for (const site of SITES) await first.stop(site);
  next = TestFleet.of({ ...first.state, folder: mkdtempSync(join(first.state.folder, 'next-')) });
  next.labelOf = (site) => `spare-${site}`;
  next.partsOf = async (site, token) => {
    const own = fleet.tokens[site]![1]!;
    await enterEpoch(token.counters, own);
    return {
      chain: own.chain,
      spares: fleet.spares,
      restored: () => (isEntryWithheld ? undefined : restored),
    };
  };
  await restart();
}, 600_000);

afterAll(async () => {
  for (const site of SPARES) if (next?.isUp(site)) await next.stop(site);
  await fleet?.first.close();
});

test('a restore plan leaves out a node whose HSM token is not the spare that the snapshot was encrypted for', async () => {
  const snapshot = await scanSnapshot(fleet.file);
  const otherKey = fleet.tokens[0]![1]!.identityKey;
  const recipients = snapshot.recipients.map((one) =>
    one.node === next.idOf(0) ? { ...one, to: otherKey } : one,
  );
  await expect(planRestore({ ...snapshot, recipients }, nodes())).rejects.toThrow(
    'needs the shares of 2 sites',
  );

  const state = {
    ...(await nodes()[0]!.call('restoreState', {})),
    node: next.idOf(1),
    isNewSuccessor: false,
  };
  const survivor = { ...nodes()[0]!, call: async () => state as never };
  const plan = await planRestore({ ...snapshot, recipients }, [...nodes(), survivor]);
  expect(plan.restore.tokens).toEqual([{ node: next.idOf(2), incarnation: 1 }]);
});

test('a restore plan does not name an absent spare whose key another node reports as its own', async () => {
  const snapshot = await scanSnapshot(fleet.file);
  const state = await nodes()[0]!.call('restoreState', {});
  const liar = { ...nodes()[0]!, call: async () => ({ ...state, node: next.idOf(1) }) as never };
  const plan = await planRestore(snapshot, [liar, ...nodes().slice(1)]);
  expect(plan.restore.tokens).toEqual([{ node: next.idOf(2), incarnation: 1 }]);
});

test('a core imports only the approved snapshot, and only with the approved token', async () => {
  const snapshot = await scanSnapshot(fleet.file);
  const approved = { entry: 2, ...(await planRestore(snapshot, nodes())).restore };
  const laterTokens = approved.tokens.map((one) => ({ ...one, incarnation: 2 }));
  for (restored of [
    undefined,
    { ...approved, snapshot: NO_ID },
    { ...approved, tokens: laterTokens },
    { ...approved, tokens: approved.tokens.slice(1) },
  ])
    await expect(next.core(0).importer.begin(snapshot.parts)).rejects.toThrow('approves no restore');
  restored = approved;
  next.readmit(2, SPARES, [1]);
});

test('no token votes, or reports an account as empty, while any page of the import is missing', async () => {
  const { parts } = await scanSnapshot(fleet.file);
  for (const { first } of parts) {
    const losing = nodes().map(
      ({ url, call }): SnapshotNode => ({
        url,
        call: (op, body) =>
          'first' in body && body.first === first ? Promise.resolve({} as never) : call(op, body),
      }),
    );
    await expect(restore(losing)).rejects.toThrow('has not imported the whole snapshot');
  }
  await restart();
  await sleep(500);
  for (const { call } of nodes()) expect(await call('restoreState', {})).toMatchObject({ votes: false });
  await expect((await Person.of(next, 'cyd')).status()).rejects.toMatchObject({ code: 'no-quorum' });
});

test('a snapshot import does not finish while the database lacks a record that the HSM token has counters for', async () => {
  const hiding = vi.spyOn(next.store(0), 'changesAfter').mockResolvedValue({ changes: [], next: 0, head: 0 });
  const { importer } = next.core(0);
  await importer.begin((await scanSnapshot(fleet.file)).parts);
  await scanSnapshot(fleet.file, ({ part: { first }, index, page }) => importer.add({ first, index, page }));
  await expect(importer.end()).rejects.toThrow('lacks records that the token counts');
  hiding.mockRestore();
});

test('a snapshot import does not finish if the approval has meanwhile changed to another snapshot', async () => {
  const approved = restored!;
  restored = { ...approved, snapshot: NO_ID };
  await expect(next.core(0).importer.end()).rejects.toThrow('approves no restore');
  restored = approved;
});

test('after a restore each key can be recovered, with no more guesses than it had and at most three', async () => {
  // The cooling-off time must not run before the first vote.
  next.laterMs += 2000 * POLICY.coolingOffSeconds;
  await restore();
  for (const { name, passcode, left } of accounts) {
    const { reports } = await (await Person.of(next, name)).status();
    expect(
      reports.map(({ tried, cleared }) => 10 + cleared - tried),
      name,
    ).toEqual(SPARES.map(() => Math.min(left, 3)));
    const got = await recover(name, passcode);
    expect(got.kind === 'opened' && got.opened.secret, name).toEqual(left > 0 && KEY);
  }
});

test('a restore approval can be used only once', async () => {
  await restore();
  await expect(next.core(0).importer.begin((await scanSnapshot(fleet.file)).parts)).rejects.toThrow(
    'used the approval',
  );
});

test.each(['ada', 'cyd'])(
  'a registration that %s made after the snapshot is accepted, but only with its share copies',
  async (name) => {
    const [{ activeRegistration, copies }, { place }] = [later.get(name)!, await Person.of(next, name)];
    expect((await next.service(0).clients.activate(activeRegistration!, place)).said).toEqual([]);
    await next.service(0).clients.activate(activeRegistration!, place, copies);
    expect(await recover(name, 'later')).toMatchObject({ kind: 'opened' });
  },
);

test('after a restore, a restored key’s changes must wait even across a restart, but those of a newly deposited key need not', async () => {
  for (const passcode of ['one', 'two'])
    expect(await deposit(next, 'dan', passcode)).toMatchObject({ kind: 'deposited' });
  next.laterMs += 500 * POLICY.coolingOffSeconds;
  for (const site of SPARES)
    await vi.waitUntil(
      async () => (await next.token(site).counters.read(RESTORE_SLOTS.clock)).tried > 0,
      30_000,
    );
  expect(await deposit(next, 'bob', 'after')).toMatchObject({ kind: 'waiting' });
  isEntryWithheld = true;
  next.machines = 'restarted';
  await restart();
  await untilVoting(next, SPARES);
  await untilClocksRun();
  next.setAheadMs += 2000 * POLICY.coolingOffSeconds;
  await expect
    .poll(() => deposit(next, 'bob', 'after'))
    .toMatchObject({ kind: 'waiting', secondsLeft: expect.closeTo(POLICY.coolingOffSeconds / 2, -3) });
  next.laterMs += 500 * POLICY.coolingOffSeconds;
  expect(await deposit(next, 'bob', 'after')).toMatchObject({ kind: 'deposited', generation: inEra(2, 2) });
});

test.each([true, false])(
  'a higher generation from before the restore does not undo a change made after it (fleet entry withheld: %s)',
  async (isWithheld) => {
    isEntryWithheld = isWithheld;
    const [proof, { place }] = [later.get('bob')!, await Person.of(next, 'bob')];
    await next.service(0).clients.activate(proof.activeRegistration!, place, proof.copies);
    for (const site of SPARES) await next.service(site).member.teach(proof);
    expect(await recover('bob', 'after')).toMatchObject({ kind: 'opened' });
  },
);

test('a node that survived the disaster accepts a registration that it missed only with share copies for the restored spares', async () => {
  const { first } = fleet;
  first.partsOf = async () => ({ restored: () => restored });
  first.readmit(2, SITES);
  await first.start(1);
  const { activeRegistration, copies } = later.get('ada')!;
  const { member } = first.core(1);
  const request = { op: 'activate', activeRegistration: activeRegistration! } as const;
  expect(await member.ask(request)).toMatchObject({ refused: 'share-refused' });
  expect(await member.ask({ ...request, copies: copies! })).toHaveProperty('signature');
});
