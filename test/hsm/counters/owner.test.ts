/** A process gives a token up only for another owner's object, and does nothing more after a write that was cut. */
import { describe, expect, it } from 'vitest';
import { checkOwner, takeOwnership } from '../../../src/hsm/counters/owner.ts';
import { NO_ID } from '../../../src/protocol/base/bytes.ts';
import { refusalOf } from '../../refusal.ts';
import { Interrupted, MemoryStorage } from './memory.ts';
import { sites } from './sites.ts';
import { slot, voted } from './small.ts';

const STORE = new Uint8Array(16).fill(1);
const claim = (byte: number, knownSequence = 0n) => ({ owner: new Uint8Array(16).fill(byte), knownSequence });

it('a process that reconnects takes ownership of the token again, unless another has replaced it', () => {
  const storage = new MemoryStorage();
  const comeBack = () => refusalOf(() => takeOwnership(storage, STORE, claim(1, 5n)));
  expect([comeBack(), comeBack()]).toEqual(['accepted', 'accepted']);
  takeOwnership(storage, STORE, claim(2));
  expect(comeBack()).toBe('alarm');
});

it("checkOwner reports a takeover only if another process's owner object exists, and none that may be this process's", () => {
  const storage = new MemoryStorage();
  const { owner, found: ours } = takeOwnership(storage, STORE, claim(1));
  const { found: theirs } = takeOwnership(storage, STORE, claim(2));
  const unreadable = { ...theirs[0]!, verified: undefined, unreadable: new Error() } as (typeof ours)[number];
  const codes = [theirs, [], [...theirs, ...ours], [...theirs, unreadable]].map((found) => {
    storage.findAll = () => found;
    return refusalOf(() => checkOwner(storage, owner));
  });
  expect(codes).toEqual(['alarm', 'token-unavailable', 'token-unavailable', 'token-unavailable']);
});

describe.each(sites)('a counter store with $name', ({ make }) => {
  it('refuses every call after an interrupted write', () => {
    const site = make();
    const store = site.open();
    store.beginCensus(NO_ID);
    site.storage.fuse = 0;
    expect(() => store.commit([{ slot: slot(1), counters: voted(1) }])).toThrow(Interrupted);
    site.storage.fuse = Number.POSITIVE_INFINITY;
    const calls = [
      () => store.quarantine(),
      () => store.endQuarantine(),
      () => store.readmit(1, true),
      () => store.vouch(),
      () => store.compact(),
      () => store.unlisted(NO_ID),
    ];
    expect(calls.map(refusalOf)).toEqual(calls.map(() => 'token-unavailable'));
  });
});
