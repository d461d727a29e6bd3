/**
 * An attacker writes to a node's disk, and can even seal what they write. That costs the node a catch-up, and
 * nobody a guess.
 */
import { randomBytes } from 'node:crypto';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { NO_ID, utf8 } from '../../src/protocol/base/bytes.ts';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import { Secret } from '../../src/protocol/base/secret.ts';
import { dealRegistration } from '../../src/protocol/device/make-registration.ts';
import type { SlotRecord } from '../../src/protocol/quorum/record.ts';
import { parseRegistration } from '../../src/protocol/registration/registration.ts';
import { decodeMessage } from '../../src/protocol/statements/message.ts';
import { TestFleet } from './fleet.ts';
import { Person, POLICY } from './person.ts';

let fleet: TestFleet;
beforeAll(async () => {
  fleet = await TestFleet.make({ lockDelayMs: 60_000 });
  for (const node of [0, 1, 2])
    await vi.waitFor(
      async () => expect((await fleet.service(node).health()).membership).toBe('voting'),
      soon,
    );
});
afterAll(() => fleet.close());

const secret = new Uint8Array(randomBytes(32));
const soon = { timeout: 60_000, interval: 50 };
const opened = { kind: 'opened', opened: { secret } };

async function held(
  node: number,
  person: Person,
): Promise<SlotRecord & Required<Pick<SlotRecord, 'activeRegistration'>>> {
  return vi.waitFor(async () => {
    const record = await fleet.store(node).load(person.slot);
    if (record?.activeRegistration === undefined) throw new Error('not there yet');
    return { ...record, activeRegistration: record.activeRegistration };
  }, soon);
}

/**
 * Waits until these nodes have read each other's feeds. Until then, they may heal what a test writes to a
 * disk.
 */
async function caughtUp(...nodes: readonly number[]): Promise<void> {
  await vi.waitFor(async () => {
    for (const from of nodes) {
      const { head } = await fleet.store(from).changesAfter(0, 1);
      for (const node of nodes)
        if (node !== from) expect(await fleet.store(node).cursor(fleet.idOf(from))).toBe(head);
    }
  }, soon);
}

test("a node does not accept a registration with an attacker's unlock key from its disk", async () => {
  const ada = await Person.of(fleet, 'ada');
  await ada.deposit('135790', secret);
  const record = await held(2, ada);
  const mine = {
    secret: new Secret(secret),
    input: new Secret(utf8('000000')),
    policy: POLICY,
    kdf: { kind: 'argon2id', memoryKiB: 8192, passes: 1, parallelism: 1 },
  } as const;
  const { registration } = await dealRegistration(fleet.fleet, ada.place, 1, mine, {
    random: systemRandom,
    argon2id: () => new Uint8Array(32),
  });
  await caughtUp(0, 1, 2);
  await fleet
    .store(2)
    .save(ada.slot, { ...record, activeRegistration: { ...record.activeRegistration, registration } });
  const said = await fleet.service(2).member.ask({ op: 'status', ...(await ada.authorised('status')) });
  if ('refused' in said) return expect.fail(said.message);
  // A peer's feed may have healed it already.
  const { digest } = parseRegistration(record.activeRegistration.registration, fleet.fleet);
  expect([NO_ID, digest]).toContain(decodeMessage('node/status', said.bytes).digest);
  expect(fleet.traces).toContainEqual(expect.objectContaining({ node: 2, what: 'store-not-believed' }));
  // The next guess that this node sees brings the true registration.
  fleet.cut(1);
  expect(await ada.recover('135790')).toMatchObject(opened);
  fleet.join(1);
  expect((await held(2, ada)).activeRegistration.registration).toEqual(
    record.activeRegistration.registration,
  );
});

test("a node does not accept another slot's registration in this slot", async () => {
  const [bob, eve] = [await Person.of(fleet, 'bob'), await Person.of(fleet, 'eve')];
  await bob.deposit('135790', secret);
  await eve.deposit('000000', new Uint8Array(32));
  const [his, hers] = [await held(2, bob), await held(2, eve)];
  await caughtUp(0, 1, 2);
  await fleet.store(2).save(eve.slot, { ...hers, activeRegistration: his.activeRegistration });
  expect((await fleet.service(2).member.proofOf(eve.slot))?.activeRegistration).toBeUndefined();
});

test("a node skips what does not verify in a peer's feed, and learns the rest", async () => {
  const [fay, gil] = [await Person.of(fleet, 'fay'), await Person.of(fleet, 'gil')];
  await fay.deposit('135790', secret);
  const record = await held(0, fay);
  fleet.cut(2);
  await gil.deposit('135790', secret);
  await fleet.stop(2);
  await caughtUp(0, 1);
  const [vote, ...votes] = record.activeRegistration.votes;
  const forged = { ...vote!, signature: vote!.signature.map((byte, i) => (i === 9 ? byte ^ 1 : byte)) };
  for (const node of [0, 1])
    await fleet.store(node).save(fay.slot, {
      ...record,
      activeRegistration: { ...record.activeRegistration, votes: [forged, ...votes] },
    });
  // A node that is asked for one proof checks it itself. Whole pages go out as the disk has them.
  for (const node of [0, 1])
    vi.spyOn(fleet.service(node).member, 'changes').mockImplementation((after, limit) =>
      fleet.store(node).changesAfter(after, limit),
    );
  fleet.forgetStore(2);
  fleet.traces.length = 0;
  fleet.join(2);
  await fleet.start(2);
  await held(2, gil);
  await vi.waitFor(
    () => expect(fleet.traces).toContainEqual(expect.objectContaining({ node: 2, what: 'proof-refused' })),
    soon,
  );
  const head = (await fleet.store(0).changesAfter(0, 1)).head;
  await vi.waitFor(async () => expect(await fleet.store(2).cursor(fleet.idOf(0))).toBe(head), soon);
  expect((await fleet.store(2).load(fay.slot))?.activeRegistration).toBeUndefined();
});
