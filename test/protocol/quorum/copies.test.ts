/** Which copies for spares a member keeps, and whose word it takes for them. */
import { beforeEach, expect, it } from 'vitest';
import { concatBytes, NO_ID } from '../../../src/protocol/base/bytes.ts';
import { verifyNodeStatement } from '../../../src/protocol/quorum/certificate.ts';
import { copiesIn, mergeCopies, selectCopies } from '../../../src/protocol/quorum/copies.ts';
import { keepOwnCopy } from '../../../src/protocol/quorum/member/copy.ts';
import { mergeSpares } from '../../../src/protocol/quorum/spares.ts';
import { dropShares } from '../../../src/protocol/registration/registration.ts';
import { linkStatement, withChain } from '../../../src/protocol/statements/chain.ts';
import { decodeMessage, type Message, type MessageType } from '../../../src/protocol/statements/message.ts';
import { type Signed, signMessage } from '../../../src/protocol/statements/signed.ts';
import { refused } from '../../refusal.ts';
import type { Deal } from '../../simulation/cryptography.ts';
import { accepted, Bench, type BenchMember } from './bench.ts';

let bench: Bench;
let deal: Deal;
let [a, b, c] = [] as unknown as [BenchMember, BenchMember, BenchMember];
beforeEach(() => {
  bench = new Bench();
  deal = bench.deal(1);
  [a, b, c] = bench.members;
});

const keyOf = (member: BenchMember, incarnation: number) =>
  incarnation === 0 ? member.key : bench.keys.make(`successor ${incarnation} of ${member.position}`);

/** A statement by an incarnation of a member, with its chain. */
function says<T extends MessageType>(
  member: BenchMember,
  incarnation: number,
  type: T,
  fields: Omit<Message<T>, 'fleet' | 'signer'>,
): Signed {
  const links = Array.from({ length: incarnation }, (_, i) => {
    const { publicKey } = keyOf(member, i + 1);
    return concatBytes(
      publicKey,
      keyOf(member, i).sign(linkStatement(bench.fleet.id, member.key.id, i + 1, publicKey)),
    );
  });
  const message = { ...fields, fleet: bench.fleet.id, signer: member.key.id } as unknown as Message<T>;
  return withChain(signMessage(type, message, keyOf(member, incarnation).sign), concatBytes(...links));
}

const headOf = ({ registration: { slot, generation, digest } }: Deal) => ({ slot, generation, digest });
const wrapping = () => ({ to: b.key.publicKey, from: a.key.publicKey, wrapped: new Uint8Array(40) });
const copyBy = (member: BenchMember, incarnation = 0, changed: object = {}) =>
  says(member, incarnation, 'node/copy', { ...headOf(deal), incarnation, ...wrapping(), ...changed });
function depositors(key = deal.unlock): Signed {
  const { from, ...copy } = wrapping();
  const copies = [{ ...copy, node: b.key.id, recipient: 1 }];
  return signMessage(
    'unlock/copies',
    { ...headOf(deal), fleet: bench.fleet.id, signer: key.id, from, copies },
    key.sign,
  );
}
const merged = (known: readonly Signed[] | undefined, ...received: Signed[]) =>
  mergeCopies(a.member, deal.registration, known, received);

it("copiesIn lists a member's copy of its share for its next HSM token before the copy that the client made", () => {
  expect(copiesIn([depositors(), copyBy(c, 1)])).toMatchObject([
    { node: c.key.id, recipient: 2, byMember: true },
    { node: b.key.id, recipient: 1, byMember: false },
  ]);
});

it("selectCopies keeps the client's share copy, and the first copy from each of a member's two latest HSM tokens", () => {
  const [own, ofC, b0, b1, b2] = [depositors(), copyBy(c), copyBy(b, 0), copyBy(b, 1), copyBy(b, 2)];
  const again = copyBy(b, 2, { wrapped: new Uint8Array(40).fill(1) });
  expect(selectCopies([b0, own, b2, ofC, again, b1, depositors()])).toEqual([own, b2, ofC, b1]);
});

it('a member adds the share copies that verify, and keeps its list unchanged if none is new', () => {
  const known = [copyBy(b)];
  expect(merged(known, depositors(), copyBy(c, 1), copyBy(a))).toEqual([
    ...known,
    depositors(),
    copyBy(c, 1),
    copyBy(a),
  ]);
  expect(merged(known, copyBy(b))).toBe(known);
  expect(merged(undefined)).toBeUndefined();
});

it('a member refuses a share copy that is forged or of another registration, at any position in the list', () => {
  const forged = [{ ...copyBy(c), signature: copyBy(b).signature }, depositors(deal.owner)];
  for (const one of forged) expect(() => merged([], copyBy(b), one)).toThrow(refused('not-signed'));
  for (const changed of [{ slot: NO_ID }, { generation: 2 }, { digest: NO_ID }])
    expect(() => merged([], copyBy(b), copyBy(c, 0, changed))).toThrow(refused('malformed'));
});

it('a share copy is refused if its `incarnation` field is not the number of the HSM token that signed it', () => {
  for (const lie of [copyBy(b, 0, { incarnation: 1 }), copyBy(b, 1, { incarnation: 0 })])
    expect(() => verifyNodeStatement('node/copy', lie, bench.fleet, bench.keys.verify)).toThrow(
      refused('not-signed', 'incarnation'),
    );
});

it("share copies made by the member's own successor tokens do not replace a stored copy", () => {
  const known = [copyBy(a)];
  expect(merged(known, copyBy(a, 1), copyBy(a, 2))).toBe(known);
});

it.for(['its own', "another's"])(
  'a share copy from a replaced HSM token does not evict one that %s successor token needs',
  (whose) => {
    const site = whose === 'its own' ? a : b;
    const known = [copyBy(site)];
    const recopy = says(site, 0, 'node/recopy', {
      ...headOf(deal),
      incarnation: 0,
      ...wrapping(),
      withdrawals: 1,
    });
    expect(merged(known, recopy)).toEqual([recopy]);
    const member = site === a ? { ...a.member, chain: copyBy(a, 1).chain } : a.member;
    verifyNodeStatement('node/copy', copyBy(b, 1), member.fleet, bench.keys.verify);
    expect(mergeCopies(member, deal.registration, known, [recopy])).toBe(known);
    const { to } = wrapping();
    member.fleet.successors.noteWithdrawn(site.key.id, {
      spareIncarnation: 1,
      identityKey: to,
      sealingKey: to,
    });
    expect(mergeCopies(member, deal.registration, known, [recopy])).toEqual([recopy]);
  },
);

it('a member does not replace its stored share copy with one for an earlier spare', () => {
  bench.activateEverywhere(deal);
  const keep = (withdrawals: number) =>
    a.run(keepOwnCopy(a.member, { ...headOf(deal), incarnation: 0, ...wrapping() }, withdrawals));
  expect([0, 2, 1, 0].map(keep)).toEqual([true, true, false, false]);
});

it('a member accepts no share copy for a deletion, or for a registration whose encrypted shares were dropped', () => {
  for (const registration of [dropShares(deal.registration, bench.fleet), bench.deal(1, true).registration])
    expect(mergeCopies(a.member, registration, undefined, [copyBy(b)])).toBeUndefined();
});

it('an activation stores the share copies sent with it, and repeating it adds new copies and gets the same acknowledgement', () => {
  const activeRegistration = bench.certify(deal);
  const activate = (...copies: Signed[]) =>
    accepted(a.handle({ op: 'activate', activeRegistration, copies }));
  const ack = activate(depositors());
  expect(activate(copyBy(b))).toBe(ack);
  expect(a.records.get(deal.registration.slot)?.copies).toEqual([depositors(), copyBy(b)]);
  expect(activate(copyBy(b))).toBe(ack);
  expect(a.changed).toBe(false);
  const next = bench.deal(2);
  bench.activateEverywhere(next, bench.replacing(next, deal));
  expect(a.records.get(deal.registration.slot)).not.toHaveProperty('copies');
});

it('a member that could not decrypt its share retries with a new copy for it, and a successor token always tests decryption', () => {
  const activeRegistration = bench.certify(deal);
  const opened = (member: BenchMember, ...copies: Signed[]) =>
    decodeMessage(
      'node/activation-ack',
      accepted(member.handle({ op: 'activate', activeRegistration, copies })).bytes,
    ).opened;
  c.opensShares = false;
  expect([opened(c), opened(c, copyBy(b))]).toEqual([false, false]);
  c.opensShares = true;
  expect(opened(c, depositors())).toBe(true);
  Object.defineProperty(a, 'member', { value: { ...a.member, chain: new Uint8Array() } });
  a.opensShares = false;
  expect(opened(a)).toBe(false);
});

it('a member signs its own share copy only for the active registration, and only while it has the share', () => {
  const keep = (of: Deal) => a.run(keepOwnCopy(a.member, { ...headOf(of), incarnation: 0, ...wrapping() }));
  expect(keep(deal)).toBe(false);
  const activeRegistration = bench.activateEverywhere(deal);
  expect(keep(bench.deal(1))).toBe(false);
  expect(keep(deal)).toBe(true);
  const { slot, core } = deal.registration;
  expect(a.records.get(slot)?.copies).toEqual([copyBy(a)]);
  const registration = dropShares(deal.registration, bench.fleet).bytes;
  a.records.set(slot, { place: core.place, activeRegistration: { ...activeRegistration, registration } });
  expect(keep(deal)).toBe(false);
});

it("mergeSpares picks a member's latest spare whose statement verifies", () => {
  const spare = (incarnation: number) => {
    const { publicKey } = keyOf(b, incarnation + 1);
    const keys = { sealingKey: publicKey, spareIdentityKey: publicKey, spareSealingKey: publicKey };
    return says(b, incarnation, 'node/spare', { incarnation, sealing: 'x963', ...keys });
  };
  const latest = (...statements: Signed[]) =>
    mergeSpares(bench.fleet, bench.keys.verify, statements).get(b.key.id)?.incarnation;
  expect([latest(spare(0)), latest(spare(1), spare(0)), latest(spare(0), spare(1))]).toEqual([0, 1, 1]);
  expect(latest(spare(0), { ...spare(1), signature: spare(0).signature })).toBe(0);
});

it.for(['another site', 'a later token'])(
  'a stored share copy by %s does not keep a member from adding another site’s or token’s copy',
  (by) => {
    verifyNodeStatement('node/copy', copyBy(b, 1), a.member.fleet, bench.keys.verify);
    const known = by === 'another site' ? copyBy(c) : copyBy(b, 1);
    expect(merged([known], copyBy(b))).toEqual([known, copyBy(b)]);
  },
);

it('a record whose shares were erased accepts no share copy, and saves nothing', () => {
  const activeRegistration = bench.activateEverywhere(deal);
  const { slot } = deal.registration;
  const registration = dropShares(deal.registration, bench.fleet).bytes;
  const record = a.records.get(slot) ?? expect.fail('no record');
  a.records.set(slot, {
    ...record,
    activeRegistration: { ...activeRegistration, registration },
    erased: true,
  });
  accepted(a.handle({ op: 'activate', activeRegistration, copies: [copyBy(b)] }));
  expect([a.records.get(slot)?.copies, a.changed]).toEqual([undefined, false]);
});

it("a member that has its share accepts a share copy from a sender that lacks this member's share", () => {
  const activeRegistration = bench.activateEverywhere(deal);
  const registration = dropShares(deal.registration, bench.fleet, b.position).bytes;
  a.learn({ activeRegistration: { ...activeRegistration, registration }, copies: [copyBy(b)] });
  expect(a.records.get(deal.registration.slot)?.copies).toEqual([copyBy(b)]);
});
