/** How a node answers a poll (docs/spec/protocol.md, "Polls"). */
import { afterEach, beforeEach, expect, test } from 'vitest';
import { NO_ID } from '../../src/protocol/base/bytes.ts';
import { accountSlots } from '../../src/protocol/quorum/member/authority.ts';
import { FOR_POLL } from '../../src/protocol/quorum/requests.ts';
import { slotId } from '../../src/protocol/registration/slot.ts';
import { decodeMessage } from '../../src/protocol/statements/message.ts';
import { accepted } from '../protocol/quorum/bench.ts';
import type { Deal } from '../simulation/cryptography.ts';
import { OneNode } from './one-node.ts';
import { anyRecord } from './server/store/records.ts';

let node: OneNode;
let deal: Deal;

beforeEach(async () => {
  node = await OneNode.make();
  deal = node.bench.deal(1);
  await node.member.ask({ op: 'activate', activeRegistration: node.bench.activateEverywhere(deal) });
});
afterEach(() => node.close());

const request = (generation = FOR_POLL) =>
  node.bench.request('status', { ...deal.registration, generation, digest: NO_ID }, 0, NO_ID);

async function poll() {
  const { place } = deal.registration.core;
  const reply = await node.member.ask({ op: 'poll', place, nonce: new Uint8Array(32) });
  return decodeMessage('node/poll', accepted(reply).bytes);
}

test("the coordinator returns a statement of every member for the request's nonce, and no record", async () => {
  const asked = request();
  const { nonce } = decodeMessage('client/request', asked.request.bytes);
  const { said, ...rest } = await node.clients.status(asked);
  const report = { slot: deal.registration.slot, nonce, generation: 1, tried: 0, cleared: 0 };
  expect(said.map(({ signed }) => decodeMessage('node/poll', signed.bytes))).toMatchObject([
    report,
    report,
    report,
  ]);
  expect(rest).toEqual({ refused: [] });
});

test('the coordinator asks no member if the poll is not signed, or has expired', async () => {
  const asked = request();
  const unsigned = { ...asked, request: { ...asked.request, signature: new Uint8Array(64) } };
  const before = node.member.requests;
  await expect(node.clients.status(unsigned)).rejects.toMatchObject({ code: 'not-signed' });
  node.bench.pass(3_600_000);
  await expect(node.clients.status(asked)).rejects.toMatchObject({ code: 'request-expired' });
  expect(node.member.requests).toBe(before);
});

test("the state stays the same after a status, and after another account's change", async () => {
  const { state } = await poll();
  await node.clients.status(request(0));
  const { slot, record } = anyRecord();
  await node.store.save(slot, record);
  expect((await poll()).state).toBe(state);
});

test("the state changes with each column of each of the account's records", async () => {
  const states = [(await poll()).state];
  for (const place of accountSlots(deal.registration.core.place)) {
    const { record } = anyRecord(place);
    const withOtherProof = { ...record, activeRegistration: anyRecord().record.activeRegistration };
    const withOtherOwnPart = { ...withOtherProof, erased: true };
    const withOtherGuess = { ...withOtherOwnPart, attemptVote: anyRecord().record.attemptVote };
    for (const next of [record, withOtherProof, withOtherOwnPart, withOtherGuess]) {
      await node.store.save(slotId(place), next as typeof record);
      states.push((await poll()).state);
    }
  }
  expect(new Set(states).size).toBe(states.length);
});

test("the state changes with the token's counters and with a readmission, even if the store shows the old rows", async () => {
  const { counters } = node.body.token;
  const { slot } = deal.registration;
  const states = [(await poll()).state];
  for (const change of [{ tried: 1 }, { cleared: 1 }, { locked: true }, { voted: 2 }, { active: 2 }]) {
    await counters.commit(slot, { ...(await counters.read(slot)), ...change });
    states.push((await poll()).state);
  }
  await counters.readmit(2, false);
  states.push((await poll()).state);
  expect(new Set(states).size).toBe(states.length);
});

test('a poll does not wait for a busy slot', async () => {
  const { generation } = await node.driver.locks.hold([deal.registration.slot], poll);
  expect(generation).toBe(1);
});
