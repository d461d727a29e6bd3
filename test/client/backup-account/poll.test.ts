/** Tests that a poll stands in for a reading only while nothing has changed, whatever a minority of the nodes does. */
import './world.ts';
import * as fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { type AccountState, generateKey, memoryTexts } from '../../../src/client/index.ts';
import type { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';
import { MemoryNode } from '../../../src/client/platforms/testing/node.ts';
import { storesIn } from '../../../src/client/vault/device-state/stores.ts';
import { saveReconciled } from '../../../src/client/vault/fleet-restore/records.ts';
import type { PollBaseline } from '../../../src/client/vault/reading/reading.ts';
import {
  decodeJson,
  type Envelope,
  encodeText,
  envelope,
  requests,
} from '../../../src/protocol/exports/api.ts';
import { FOR_POLL, refuse } from '../../../src/protocol/quorum/requests.ts';
import { decodeMessage } from '../../../src/protocol/statements/message.ts';
import { draw } from '../../draw.ts';
import { USER } from './phone.ts';
import { DAY_MS, kindsOf, turnedOn } from './world.ts';

type Operation = 'poll' | 'status' | 'events' | 'attempt';
type Change = (answer: Envelope) => Envelope | Promise<Envelope>;

const A_POLL = ['poll'];
const A_READING = ['poll', 'status', 'events'];

function operationOf(url: string, init: RequestInit): string {
  if (!url.endsWith('/status')) return url.slice(url.lastIndexOf('/') + 1);
  const { request } = decodeJson(requests.status, JSON.parse(String(init.body)), 'the body');
  return decodeMessage('client/request', request.bytes).generation === FOR_POLL ? 'poll' : 'status';
}

/** Unlocks a further phone. A test chooses its coordinator, and can change that node's answers. */
async function pollingPhone({ memory, key }: { memory: MemoryFleet; key: string }) {
  const { fetch: send } = memory.optionsFor(USER);
  const { nodes } = (await memory.connect(USER)).fleet;
  let coordinator = nodes[0]?.url;
  let sent: string[] = [];
  let changes: Partial<Record<string, Change>> = {};
  const account = memory.openBackupAccount(USER, {
    userId: generateKey(),
    keyStore: memoryTexts(),
    async fetch(url, init) {
      const operation = operationOf(url, init);
      const response = await send(url.replace(/^.*(?=\/v1\/)/, `${coordinator}`), init);
      sent.push(operation);
      const change = changes[operation];
      if (change === undefined || !response.ok) return response;
      const answer = decodeJson(envelope, await new Response(response.body).json(), 'the answer');
      return new Response(encodeText(envelope, await change(answer)));
    },
  });
  await account.unlock({ key });
  /** Refreshes the account. @returns the operations that it sent */
  const refresh = async (
    changed: Partial<Record<Operation, Change>> = {},
    node = 0,
  ): Promise<readonly string[]> => {
    [sent, changes, coordinator] = [[], changed, nodes[node]?.url];
    await account.refresh();
    return sent;
  };
  return { account, refresh };
}

async function withBaseline() {
  const setup = await turnedOn();
  const phone = await pollingPhone(setup);
  expect(await phone.refresh()).toEqual(A_READING);
  expect(await phone.refresh()).toEqual(A_POLL);
  return { ...setup, ...phone };
}

const first =
  (count: number): Change =>
  (answer) => ({ ...answer, said: answer.said.slice(0, count) });

const refusedByLast =
  (code: 'malformed' | 'token-unavailable'): Change =>
  ({ said }) => ({
    said: said.slice(0, -1),
    refused: said.slice(-1).map(({ node }) => ({ node, refusal: refuse(code, 'so it says') })),
  });

test('a quorum of unchanged nodes is enough, and fewer are not', async () => {
  const { refresh, memory } = await withBaseline();
  expect(await refresh({ poll: refusedByLast('token-unavailable') })).toEqual(A_POLL);
  memory.stop(2);
  expect(await refresh()).toEqual(A_POLL);
  expect(await refresh({ poll: first(1) })).toEqual(A_READING);
});

test.for([0, 1, 2])('a reset that only node %i has recorded is reported', async (honest) => {
  const { refresh, account, world } = await withBaseline();
  const forgetful = [0, 1, 2].filter((node) => node !== honest).map((node) => world.fleet.checkpoint(node));
  await (await world.stranger()).startOver();
  for (const forget of forgetful) forget();
  await refresh();
  expect(kindsOf(account.state)).toContain('pending-change');
});

test('a replayed poll hides nothing', async () => {
  const { refresh, account, world } = await withBaseline();
  const earlier: Envelope[] = [];
  const record: Change = (answer) => {
    earlier.push(answer);
    return answer;
  };
  await refresh({ poll: record });
  await (await world.stranger()).startOver();
  await refresh({ poll: (answer) => earlier[0] ?? answer });
  expect(kindsOf(account.state)).toContain('pending-change');
});

test("a coordinator that once leaves out a node's events does not hide them for good", async () => {
  const { refresh, account, world } = await withBaseline();
  const forgetful = [0, 1].map((node) => world.fleet.checkpoint(node));
  await (await world.stranger()).startOver();
  for (const forget of forgetful) forget();
  await refresh({ events: first(2) });
  expect(kindsOf(account.state)).not.toContain('pending-change');
  await refresh();
  expect(kindsOf(account.state)).toContain('pending-change');
});

test('a coordinator that once shows a quorum with a liar in it does not hide a wrong guess for good', async () => {
  const { refresh, account, world, fresh } = await withBaseline();
  const forget = world.fleet.checkpoint(0);
  await fresh.account.unlock({ passcode: 'a wrong passcode' });
  forget();
  const lowestTwo: Change = (answer) => {
    const tried = ({ signed }: Envelope['said'][number]) => decodeMessage('node/status', signed.bytes).tried;
    return { ...answer, said: answer.said.toSorted((a, b) => tried(a) - tried(b)).slice(0, 2) };
  };
  await refresh({ status: lowestTwo });
  expect(account.state.guessesLeft).toBe(10);
  await refresh();
  expect(account.state.guessesLeft).toBe(9);
});

test('the phone keeps reading while one node knows of a guess that the others lack', async () => {
  const { refresh, account, world, fresh } = await withBaseline();
  const forgetful = [0, 1].map((node) => world.fleet.checkpoint(node));
  await fresh.account.unlock({ passcode: 'a wrong passcode' });
  await world.fleet.cause({ event: 'catch up' });
  for (const forget of forgetful) forget();
  await refresh();
  expect(account.state.guessesLeft).toBe(10);
  // A status through the third node would bring the lagging one up to date. A poll does not.
  expect(await refresh({}, 2)).toContain('status');
});

test('the phone keeps reading while one node knows of a success that the others lack', async () => {
  const { refresh, world, memory, key, passcode } = await withBaseline();
  const other = await pollingPhone({ memory, key });
  let forgetful: (() => void)[] = [];
  const beforeConfirmation: Change = (answer) => {
    forgetful = [0, 1].map((node) => world.fleet.checkpoint(node));
    return answer;
  };
  await other.refresh({ attempt: beforeConfirmation });
  await other.account.unlock({ passcode });
  expect(forgetful).toHaveLength(2);
  for (const forget of forgetful) forget();
  await refresh();
  expect(await refresh({}, 2)).toContain('status');
});

test('a passcode that a liar and a lagging node lack is shown once the third node coordinates', async () => {
  const { refresh, account, world, phone } = await withBaseline();
  const forgetful = [0, 1].map((node) => world.fleet.checkpoint(node));
  await phone.account.changePasscode(world.newPasscode());
  for (const forget of forgetful) forget();
  await refresh();
  expect(kindsOf(account.state)).not.toContain('method-changed');
  await refresh({}, 2);
  expect(kindsOf(account.state)).toContain('method-changed');
});

test('a method that is added right after the poll is no longer shown once the nodes have lost it', async () => {
  const { refresh, account, world, phone, memory } = await withBaseline();
  memory.advance(30 * DAY_MS);
  const forgetful = [0, 1, 2].map((node) => world.fleet.checkpoint(node));
  let added: Promise<unknown> | undefined;
  const addCode: Change = async (answer) => {
    added ??= phone.account.addMethod(world.choose('recovery-code') as never, { accept: ['recovery-code'] });
    await added;
    return answer;
  };
  await refresh({ poll: addCode });
  expect(account.state.methods).toHaveLength(2);
  for (const forget of forgetful) forget();
  await refresh();
  expect(account.state.methods).toHaveLength(1);
});

test('a change is reported even if the poll after the reading fails', async () => {
  const { refresh, account, world, phone, memory } = await withBaseline();
  await phone.account.changePasscode(world.newPasscode());
  const sent = await refresh();
  expect(sent.at(-1)).toBe('poll');
  expect(await refresh()).toEqual(A_POLL);

  await phone.account.addMethod(world.choose('recovery-code') as never, { accept: ['recovery-code'] });
  let polls = 0;
  const failSecond: Change = (answer) => {
    polls += 1;
    if (polls === 1) return answer;
    for (const node of [0, 1, 2]) memory.stop(node);
    throw new TypeError('fetch failed');
  };
  await refresh({ poll: failSecond });
  expect(polls).toBeGreaterThan(1);
  expect(kindsOf(account.state)).toContain('method-added');
});

test('the account is read again after a coordinator has left out the certificate of a lock', async () => {
  const { refresh, account, fresh, memory } = await withBaseline();
  while ((await fresh.account.unlock({ passcode: `wrong ${generateKey()}` })).kind !== 'locked')
    memory.advance(DAY_MS);
  // The nodes certify the lock some minutes after the last guess.
  memory.advance(DAY_MS);
  await refresh({ status: ({ lock: _, ...answer }) => answer });
  expect(await refresh()).toContain('events');
  expect(kindsOf(account.state)).toContain('passcode-locked');
  expect(await refresh()).toEqual(A_POLL);
});

test('an announcement stops being shown when it expires, although no node changes', async () => {
  const { refresh, account, world, memory } = await withBaseline();
  await (await world.stranger()).startOver();
  memory.advance(20 * DAY_MS);
  await refresh();
  expect(kindsOf(account.state)).toContain('pending-change');
  memory.advance(20 * DAY_MS);
  await refresh();
  expect(kindsOf(account.state)).not.toContain('pending-change');
  expect(await refresh()).toEqual(A_READING);
});

test('an unchanged account is read again after 30 days', async () => {
  const { refresh, memory } = await withBaseline();
  memory.advance(29 * DAY_MS);
  expect(await refresh()).toEqual(A_POLL);
  memory.advance(DAY_MS);
  expect(await refresh()).toEqual(A_READING);
  expect(await refresh()).toEqual(A_POLL);
});

test('a baseline ends when the phone has another key to check, or its clock has gone back', async () => {
  const { memory, key } = await turnedOn();
  const { account } = await memory.connect(USER);
  const previous = await account.read({ previous: await account.read(), mayPoll: true });
  expect(previous.poll?.states).toBeDefined();
  expect((await account.read({ previous, keys: [key], mayPoll: true })).checkedWith).toHaveLength(1);

  const poll = { ...(previous.poll as PollBaseline), atMs: previous.readAtMs + DAY_MS };
  const reading = await account.read({ previous: { ...previous, poll }, mayPoll: true });
  expect(reading.poll?.atMs).toBeLessThan(poll.atMs);
});

test('a phone saves no baseline while the fleet has lost its record', async () => {
  const { refresh, memory } = await withBaseline();
  const handle = vi.spyOn(MemoryNode.prototype, 'handle');
  onTestFinished(() => handle.mockRestore());
  await refresh();
  for (const node of handle.mock.contexts as MemoryNode[]) node.records.clear();
  const { account } = await memory.connect(USER);
  const previous = await account.read();
  expect(previous).toMatchObject({ fingerprint: expect.any(String), passcode: { isRecordLost: true } });
  expect((await account.read({ previous, mayPoll: true })).poll).toBeUndefined();
});

test('a phone saves no baseline while it has records to send to a restored fleet', async () => {
  const { memory } = await turnedOn();
  const storage = memoryTexts();
  const { account } = await memory.connect(USER, { storage });
  const previous = await account.read();
  const pendingStore = storesIn(storage).pendingStore(previous.home.fleet);
  const conflict = { slot: previous.account, kind: 'passcode', state: 'missing' } as const;
  await saveReconciled(pendingStore, previous.account, { tokens: [], conflicts: [conflict] });
  const reading = await account.read({ previous, mayPoll: true });
  expect(reading.conflicts).toEqual([conflict]);
  expect(reading.poll).toBeUndefined();
});

test('one poll is enough after a wrong guess, a rotation or a deletion has been read', async () => {
  const { refresh, world, account, fresh } = await withBaseline();
  const changes = [
    () => fresh.account.unlock({ passcode: 'a wrong passcode' }),
    () => account.reportLostDevice(world.newPasscode()),
    () => account.addMethod({ recoveryCode: account.newRecoveryCode() }),
    () => account.turnOff({ accept: ['backups'] }),
  ];
  for (const change of changes) {
    await change();
    expect(await refresh()).toContain('events');
    expect(await refresh(), String(change)).toEqual(A_POLL);
  }
});

test('if a member does not support polls, the phone reads the account, and polls again a week later', async () => {
  const { refresh, memory } = await withBaseline();
  expect(await refresh({ poll: refusedByLast('malformed') })).toEqual(A_READING);
  memory.advance(6 * DAY_MS);
  expect(await refresh()).toEqual(['status', 'events']);
  memory.advance(DAY_MS);
  expect(await refresh()).toEqual(A_READING);
  expect(await refresh()).toEqual(A_POLL);
});

test('a phone that polls shows the same state as one that always reads, in random scenarios', async () => {
  const names = [
    'guess',
    'unlock',
    'code',
    'reset',
    'cancel',
    'days',
    'outage',
    'return',
    'catch up',
  ] as const;
  const scenario = fc.array(fc.constantFrom(...names), { minLength: 8, maxLength: 8 });
  const shown = ({ screen, alerts, methods, guessesLeft, canBackUp }: AccountState) => ({
    screen,
    alerts: kindsOf({ alerts }),
    methods,
    guessesLeft,
    canBackUp,
  });
  let polls = 0;
  for (const steps of await draw(scenario, 1, 2)) {
    const { world, phone, fresh, memory, passcode, key, ...polling } = await withBaseline();
    const reading = await pollingPhone({ memory, key });
    const play = {
      guess: () => fresh.account.unlock({ passcode: `wrong ${generateKey()}` }),
      unlock: () => fresh.account.unlock({ passcode }),
      code: () => phone.account.addMethod(world.choose('recovery-code') as never),
      reset: async () => (await world.stranger()).startOver(),
      cancel: () => phone.account.cancelPendingChanges(),
      days: () => memory.advance(2 * DAY_MS),
      outage: () => world.fleet.cause({ event: 'outage', node: 1 }),
      return: () => world.fleet.cause({ event: 'return' }),
      'catch up': () => world.fleet.cause({ event: 'catch up' }),
    };
    for (const step of steps) {
      await play[step]();
      await reading.refresh({ poll: first(0) });
      await polling.refresh();
      expect(shown(polling.account.state), steps.join()).toEqual(shown(reading.account.state));
      if ((await polling.refresh()).length === 1) polls += 1;
    }
  }
  expect(polls).toBeGreaterThan(4);
});
