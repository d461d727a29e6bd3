/** What a node carries for clients, and for which of them (src/node/server/coordinator/coordinator.ts). */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { NO_ID } from '../../src/protocol/base/bytes.ts';
import { registrationOf } from '../../src/protocol/quorum/proofs.ts';
import type { ProvenRegistration } from '../../src/protocol/quorum/record.ts';
import { FROM_QUORUM } from '../../src/protocol/quorum/requests.ts';
import { accountId } from '../../src/protocol/registration/slot.ts';
import { encodeMessage } from '../../src/protocol/statements/message.ts';
import { accepted } from '../protocol/quorum/bench.ts';
import type { Deal } from '../simulation/cryptography.ts';
import { LINGER_MS, OneNode } from './one-node.ts';

let node: OneNode;
let deal: Deal;
let activeRegistration: ProvenRegistration;

beforeEach(async () => {
  node = await OneNode.make();
  deal = node.bench.deal(1);
  activeRegistration = node.bench.activateEverywhere(deal);
  await node.member.ask({ op: 'activate', activeRegistration });
});
afterEach(() => node.close());

const request = (operation: 'status' | 'events', generation = 0) => {
  const about = { ...deal.registration, generation, digest: NO_ID };
  return node.bench.request(operation, about, 0, NO_ID);
};

describe('a client that asks for the status of an account', () => {
  it('gets the registration even if the coordinating node had missed it', async () => {
    const next = node.bench.deal(2);
    node.bench.activateEverywhere(next, node.bench.replacing(next, deal));
    const { activeRegistration: shown, said: statements } = await node.clients.status(request('status'));
    expect(statements).toHaveLength(3);
    expect(shown && registrationOf(shown, node.bench.fleet).generation).toBe(2);
  });

  it('gets reports from only a quorum if it allows that, unless a member knows a later registration', async () => {
    expect((await node.clients.status(request('status', FROM_QUORUM))).said).toHaveLength(2);
    const next = node.bench.deal(2);
    node.bench.activateEverywhere(next, node.bench.replacing(next, deal));
    const { activeRegistration: shown, said } = await node.clients.status(request('status', FROM_QUORUM));
    expect(said).toHaveLength(3);
    expect(shown && registrationOf(shown, node.bench.fleet).generation).toBe(2);
  });

  it('gets the certificate of the lock', async () => {
    for (const attempt of [1, 2, 3]) {
      const votes = node.bench.guess(deal, attempt, node.element(), node.others);
      await node.member.learn({ attempt: { votes } });
    }
    const { place } = deal.registration.core;
    const lock = node.others.map((other) => accepted(other.handle({ op: 'lock', place }, 2)));
    await node.member.learn({ lock });
    expect((await node.clients.status(request('status'))).lock).toEqual(lock);
  });

  it('causes no request for proofs when a member claims a later generation with an invalid signature', async () => {
    const [liar] = node.others;
    const fields = {
      ...deal.registration,
      fleet: node.bench.fleet.id,
      signer: liar.key.id,
      nonce: new Uint8Array(32),
      sequence: 1n,
    };
    const counters = { voted: 9, tried: 0, cleared: 0, locked: false, voting: true };
    const bytes = encodeMessage('node/status', { ...fields, ...counters, generation: 9 });
    liar.handle = () => ({ bytes, signature: new Uint8Array(64) });
    await node.clients.status(request('status'));
    expect(node.proofsAsked).toBe(0);
  });
});

describe('somebody with a login', () => {
  const stranger = () => ({ ...deal.registration.core.place, account: accountId('bench', 'issuer', 'eve') });

  it('cannot send an activation or a confirmation for another account', async () => {
    const votes = node.bench.guess(deal, 1, node.element(), node.others);
    const ask = node.bench.confirm(deal, 1, votes);
    if (ask.op !== 'confirm') expect.fail('not a confirmation');
    for (const other of node.others) other.did = [];
    await expect(node.clients.activate(activeRegistration, stranger())).rejects.toMatchObject({
      code: 'pass-refused',
    });
    await expect(node.clients.confirm(ask.confirmed, stranger())).rejects.toMatchObject({
      code: 'pass-refused',
    });
    expect(node.others.map(({ did }) => did)).toEqual([[], []]);
    // The node waits for a quorum only, so a slow member may be left out.
    expect(
      (await node.clients.confirm(ask.confirmed, deal.registration.core.place)).said.length,
    ).toBeGreaterThanOrEqual(2);
  });

  it('is told what all members recorded of the account, even if a liar is quick and an honest member is slow', async () => {
    const [liar, slow] = node.others;
    const at = node.floor.at.bind(node.floor);
    node.floor.at = (id, signal) => {
      const port = at(id, signal);
      const nonsense = async () => ({
        events: '[]',
        signed: { bytes: new Uint8Array(), signature: new Uint8Array() },
      });
      const late = async (ask: Parameters<typeof port.events>[0]) => {
        await new Promise((resolve) => setTimeout(resolve, LINGER_MS + 500));
        return port.events(ask);
      };
      return id === liar.key.id
        ? { ...port, events: nonsense }
        : id === slow.key.id
          ? { ...port, events: late }
          : port;
    };
    const { reports } = await node.clients.events(request('events'));
    expect(reports.map(({ node: id }) => id)).toContain(slow.key.id);
  });
});
