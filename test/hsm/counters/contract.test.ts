/** What every counter store does, wherever it keeps its counters. */

import { describe, expect, it } from 'vitest';
import { NEW_COUNTERS } from '../../../src/protocol/quorum/counters.ts';
import { failure } from '../../refusal.ts';
import { sites } from './sites.ts';
import { slot, voted } from './small.ts';

/** Names a process. */
const owner = new Uint8Array(16).fill(7);

describe.each(sites)('a counter store with $name', ({ make }) => {
  it('treats a slot as new only if it has never seen it', () => {
    const store = make().open();
    expect(store.read(slot(1))).toEqual(NEW_COUNTERS);
    store.commit([{ slot: slot(1), counters: voted(1) }]);
    expect(store.read(slot(1))).toEqual(voted(1));
    expect(store.read(slot(2))).toEqual(NEW_COUNTERS);
  });

  it('raises the start number at each opening, and the commit sequence number with every commit', () => {
    const site = make();
    const first = site.open();
    const { foundSequence, sequence } = first.state;
    expect([foundSequence, sequence >> 32n]).toEqual([0n, 1n]);
    expect(first.commit([1, 2, 3].map((n) => ({ slot: slot(n), counters: voted(1) })))).toEqual(
      [1n, 2n, 3n].map((n) => sequence + n),
    );
    const second = site.open().state;
    expect([second.foundSequence, second.sequence >> 32n]).toEqual([sequence + 3n, 2n]);
  });

  it('refuses one commit of a batch without affecting the others', () => {
    const store = make().open();
    store.commit([{ slot: slot(1), counters: voted(2) }]);
    const [refused, accepted] = store.commit([
      { slot: slot(1), counters: voted(1) },
      { slot: slot(2), counters: voted(1) },
    ]);
    expect(refused).toMatchObject({ code: 'alarm', evidence: { counter: 'voted' } });
    expect(accepted).toBe(store.state.sequence);
    expect(store.read(slot(1))).toEqual(voted(2));
  });

  it('keeps the sequence number at which peers last ruled out a rollback (vouchedSequence) across many restarts', () => {
    const site = make();
    const first = site.open();
    first.vouch();
    first.commit([{ slot: slot(1), counters: voted(1) }]);
    const { sequence } = first.state;
    for (let starts = 0; starts < 30; starts += 1) {
      const store = site.open();
      expect(store.state.vouchedSequence).toBe(sequence);
      store.commit([{ slot: slot(2), counters: voted(starts + 1) }]);
    }
    const vouched = site.open();
    vouched.vouch();
    const again = site.open();
    expect(again.state.vouchedSequence).toBe(vouched.state.sequence);
  });

  it('`unlisted` returns the highest generations among the slots that were not listed, while commits continue', () => {
    const store = make().open();
    const name = slot(0);
    const inForce = { ...voted(1), active: 1 };
    const slots = Array.from({ length: 200 }, (_, n) => slot(n));
    store.commit(slots.map((one, n) => ({ slot: one, counters: n < 198 ? inForce : voted(n) })));
    const unlisted = (listed: readonly (typeof name)[], added: number) => {
      store.beginCensus(name);
      expect(store.list(name, listed)[0]).toEqual(inForce);
      store.commit([{ slot: slot(added), counters: inForce }]);
      slots.unshift(slot(added));
      return store.unlisted(name);
    };
    expect(unlisted([...slots], 1000)).toEqual({ voted: 0, active: 0 });
    expect(unlisted(slots.slice(0, -1), 1001)).toEqual({ voted: 199, active: 0 });
    expect(unlisted(slots.slice(2, -2), 1002)).toEqual({ voted: 199, active: 2 });
    expect(failure(() => store.unlisted(name)).code).toBe('not-found');
  });

  it('resets a slot only in quarantine, never lowers counters otherwise, and keeps the reset across restarts', () => {
    const site = make();
    const store = site.open();
    const commit = (counters: typeof NEW_COUNTERS) => store.commit([{ slot: slot(1), counters }])[0];
    commit({ ...voted(3), active: 3 });
    expect(commit(NEW_COUNTERS)).toMatchObject({ code: 'alarm' });
    store.quarantine();
    expect(commit(voted(1))).toMatchObject({ code: 'alarm' });
    commit(NEW_COUNTERS);
    expect(site.copy().open().read(slot(1))).toEqual(NEW_COUNTERS);
    commit(voted(1));
    store.endQuarantine();
    const again = site.open();
    expect([again.read(slot(1)), again.state.slots]).toEqual([voted(1), 1]);
    while (again.compact());
    expect(site.open().read(slot(1))).toEqual(voted(1));
  });

  it('remembers across restarts that a quarantine has ended, and also a later quarantine', () => {
    const site = make();
    const first = site.open();
    first.commit([{ slot: slot(1), counters: voted(1) }]);
    first.quarantine();
    first.commit([2, 3, 4, 5].map((n) => ({ slot: slot(n), counters: voted(1) })));
    first.endQuarantine();
    const second = site.open();
    expect(second.state.quarantined).toBe(false);
    second.quarantine();
    expect(site.open().state.quarantined).toBe(true);
  });

  it('needs no new rollback check by peers when the same process reopens it at its known sequence number', () => {
    const site = make();
    const first = site.open({ owner });
    first.vouch();
    const reopened = site.open({ owner, knownSequence: first.state.sequence });
    reopened.commit([{ slot: slot(1), counters: voted(1) }]);
    const { sequence } = reopened.state;
    expect(site.open().state.vouchedSequence).toBe(sequence);
  });

  it('is quarantined until a fleet entry readmits it, and each entry readmits it only once', () => {
    const site = make();
    const store = site.open();
    expect(store.state.quarantined).toBe(false);
    store.quarantine();
    for (let n = 0; n < 50; n += 1) store.commit([{ slot: slot(n), counters: voted(1) }]);
    expect(store.state.quarantined).toBe(true);
    const again = site.open();
    expect(again.state.quarantined).toBe(true);
    again.readmit(4, false);
    expect(again.state).toMatchObject({ quarantined: true, readmitted: 4 });
    again.readmit(4, true);
    expect(again.state.quarantined).toBe(true);
    again.readmit(5, true);
    expect(site.open().state).toMatchObject({ quarantined: false, readmitted: 5 });
    const last = site.open();
    last.quarantine();
    last.readmit(5, true);
    expect(site.open().state).toMatchObject({ quarantined: true, readmitted: 5 });
  });

  it('refuses a token that comes back with older counters than the process knew', () => {
    const site = make();
    const store = site.open({ owner });
    const older = site.copy();
    store.commit([{ slot: slot(1), counters: voted(1) }]);
    const { sequence: knownSequence } = store.state;
    expect(failure(() => older.open({ owner, knownSequence }))).toMatchObject({ code: 'alarm' });
    expect(site.open({ owner, knownSequence }).state.foundSequence).toBe(knownSequence);
  });

  it('accepts no more commits from a process that was replaced, and does not let it reopen the store', () => {
    const site = make();
    const first = site.open({ owner });
    first.commit([{ slot: slot(1), counters: voted(1) }]);
    const { sequence: knownSequence } = first.state;
    const second = site.open();
    expect(failure(() => first.commit([{ slot: slot(1), counters: voted(2) }]))).toMatchObject({
      code: 'alarm',
    });
    expect(failure(() => site.open({ owner, knownSequence }))).toMatchObject({ code: 'alarm' });
    expect(second.commit([{ slot: slot(1), counters: voted(3) }])).toEqual([second.state.sequence]);
    expect(second.read(slot(1))).toEqual(voted(3));
  });
});
