/**
 * Every call of a start, a commit and a merge fails once, and no count goes back. A short run fails every
 * write and every fourth other call, in one or two ways. With HOLDFAST_LONG=1 every call fails in every way.
 */
import { DatabaseSync } from 'node:sqlite';
import { describe, expect, it } from 'vitest';
import type { CounterStore } from '../../../../src/hsm/counters/counter-store.ts';
import type { Claim } from '../../../../src/hsm/counters/owner.ts';
import { openPages } from '../../../../src/hsm/counters/pages/open-pages.ts';
import type { PageOptions } from '../../../../src/hsm/counters/pages/page-store.ts';
import { Pkcs11Storage } from '../../../../src/hsm/counters/token-objects.ts';
import { Disk } from '../../../../src/hsm/counters/tree/disk.ts';
import { openTree } from '../../../../src/hsm/counters/tree/open-tree.ts';
import { HsmError, P11 } from '../../../../src/hsm/pkcs11/binding/pkcs11.ts';
import { readValues, writeValue } from '../../../../src/hsm/pkcs11/keys/data-objects.ts';
import { createPageStore, createTree } from '../../../../src/hsm/provisioning/create-counters.ts';
import { HoldfastError } from '../../../../src/protocol/base/errors.ts';
import { errorOf, failure } from '../../../refusal.ts';
import { PAGE_BYTES, slot, voted } from '../../counters/small.ts';
import { copyOf } from '../../counters/tree/site.ts';
import { type Fault, MemoryModule, type Quirks } from './memory-module.ts';

const isLong = process.env['HOLDFAST_LONG'] === '1';
const VENDOR_CODE = 0x8000_0384;
const CODES = [
  ...[
    P11.CKR_GENERAL_ERROR,
    P11.CKR_OBJECT_HANDLE_INVALID,
    P11.CKR_ATTRIBUTE_TYPE_INVALID,
    P11.CKR_ATTRIBUTE_VALUE_INVALID,
  ],
  ...[P11.CKR_DEVICE_ERROR, P11.CKR_DEVICE_MEMORY, P11.CKR_SESSION_HANDLE_INVALID, VENDOR_CODE],
];
const WAYS = [
  ...CODES.flatMap((code) => [{ when: 'before', code } as const, { when: 'after', code } as const]),
  { when: 'lie' } as const,
];
const SLOTS = [0, 1, 2].map(slot);
/** So small that a few commits make a digest and rewrite a page. */
const SMALL = { objectsMax: 12 + 2 + 6, digestMax: 3 };

class Node {
  readonly module: MemoryModule;
  database: DatabaseSync | undefined;
  /** By slot: what the store acknowledged last, and the highest that it was asked to count. */
  acknowledged = [0, 0, 0];
  asked = [0, 0, 0];
  knownSequence = 0n;

  constructor(module: MemoryModule, database?: DatabaseSync) {
    this.module = module;
    this.database = database;
  }

  open(claim: Claim & PageOptions = {}): CounterStore {
    const storage = new Pkcs11Storage(this.module.session());
    return this.database ? openTree(storage, new Disk(this.database), claim) : openPages(storage, claim);
  }

  /** Opens the counters as one process does again and again, and counts. */
  work(commits: number, owner = new Uint8Array(16).fill(1)): void {
    const store = this.open({ ...SMALL, owner, knownSequence: this.knownSequence });
    this.knownSequence = store.state.sequence;
    this.check(store);
    for (let n = 0; n < commits; n += 1) {
      const at = n % SLOTS.length;
      this.asked[at]! += 1;
      const [sequence] = store.commit([{ slot: SLOTS[at]!, counters: voted(this.asked[at]!) }]);
      if (typeof sequence !== 'bigint') throw sequence;
      [this.acknowledged[at], this.knownSequence] = [this.asked[at]!, sequence];
      while (store.compact());
    }
  }

  check(store: CounterStore): void {
    const held = SLOTS.map((one) => store.read(one).voted);
    const isRight = held.every((count, at) => count >= this.acknowledged[at]! && count <= this.asked[at]!);
    if (!isRight || store.state.quarantined)
      expect({ held, ...store.state }).toMatchObject({ held: this.acknowledged, quarantined: false });
  }

  /** The same token and disk, for a new process. */
  copy(): Node {
    const counts = { acknowledged: [...this.acknowledged], asked: [...this.asked] };
    return Object.assign(new Node(this.module.copy(), this.database && copyOf(this.database)), counts);
  }
}

function newDatabase(): DatabaseSync {
  const database = new DatabaseSync(':memory:');
  new Disk(database);
  return database;
}

/** A token on which an earlier process has counted. */
function used(place: string, quirks: Quirks = {}): Node {
  const module = new MemoryModule({ ...quirks, noDataObjects: place === 'key ids' });
  const storage = new Pkcs11Storage(module.session());
  if (place === 'key ids') createTree(storage);
  else createPageStore(storage, 2, 8 * PAGE_BYTES);
  module.destroyed.splice(2);
  const node = new Node(module, place === 'countersDir' || place === 'key ids' ? newDatabase() : undefined);
  node.work(4, new Uint8Array(16));
  if (place === 'pages that move to countersDir') node.database = newDatabase();
  return node.copy();
}

const isJournal = (object: ReadonlyMap<number, unknown>) =>
  object.get(P11.CKA_APPLICATION) === 'holdfast journal';

describe.each([
  ['pages', 9],
  ['countersDir', 11],
  ['key ids', 11],
  ['pages that move to countersDir', 1],
])('counters in %s', (place, commits) => {
  it('never decrease when one call fails, and both the same process and a new one can continue', () => {
    const start = used(place);
    const whole = start.copy();
    whole.work(commits);
    const destroyed = whole.module.destroyed
      .slice(start.module.destroyed.length)
      .map((object) => object.get(P11.CKA_APPLICATION));
    if (place === 'pages')
      expect(destroyed).toEqual(
        expect.arrayContaining(['holdfast journal', 'holdfast digest', 'holdfast page']),
      );
    else expect(destroyed.length).toBeGreaterThan(Math.min(commits, 8));
    const faults = whole.module.calls.flatMap((call, at): Fault[] => {
      if (isLong) return WAYS.map((way) => ({ at, ...way }));
      if (/Create|Generate|Destroy/.test(call))
        return [
          { at, when: 'lie' },
          { at, ...WAYS[at % WAYS.length]! },
        ];
      return at % 4 === 0 ? [{ at, ...WAYS[at % WAYS.length]! }] : [];
    });
    for (const fault of faults) {
      const node = start.copy();
      node.module.fault = fault;
      try {
        try {
          node.work(commits);
        } catch (error) {
          const isPassing =
            error instanceof HsmError ||
            (error instanceof HoldfastError && error.code.startsWith('token-un'));
          if (!isPassing) throw error;
        }
        node.module.fault = undefined;
        node.check(node.copy().open());
        node.work(1);
        node.check(node.open());
      } catch (cause) {
        throw new Error(`${whole.module.calls[fault.at]} ${JSON.stringify(fault)}`, { cause });
      }
    }
  }, 1_800_000);

  it.each<[string, Quirks]>([
    ['ignore CKA_APPLICATION', { ignores: [P11.CKA_APPLICATION] }],
    ['ignore the label too', { ignores: [P11.CKA_APPLICATION, P11.CKA_LABEL] }],
    ['list every object twice', { listsTwice: 'same' }],
    ['give every object two handles', { listsTwice: 'alias' }],
  ])("survive searches that %s, and so do other programs' objects", (_, quirks) => {
    const node = used(place, quirks);
    const foreign = new Map<number, unknown>([
      [P11.CKA_CLASS, P11.CKO_DATA],
      [P11.CKA_LABEL, 'foreign'],
    ]);
    node.module.add(foreign);
    node.work(commits);
    node.work(commits);
    node.check(node.open());
    expect([...node.module.objects.values()]).toContain(foreign);
  });

  it('survive if destroyed objects reappear, or if objects are copied', () => {
    const node = used(place);
    node.work(2 * commits);
    for (const object of [...node.module.destroyed, ...[...node.module.objects.values()].slice(1)])
      node.module.add(object);
    node.work(commits);
    node.check(node.open());
  });
});

it('a stored value survives a search that ignores its name, and a write that silently did nothing', () => {
  const module = new MemoryModule({ ignores: [P11.CKA_APPLICATION] });
  const session = module.session();
  writeValue(session, 'one', Uint8Array.of(1));
  writeValue(session, 'two', Uint8Array.of(2));
  const trial = module.copy();
  writeValue(trial.session(), 'one', Uint8Array.of(3));
  module.fault = { at: module.calls.length + trial.calls.indexOf('C_CreateObject'), when: 'lie' };
  expect(() => writeValue(session, 'one', Uint8Array.of(3))).toThrow();
  expect([readValues(session, 'one'), readValues(session, 'two')]).toEqual([
    [Uint8Array.of(1)],
    [Uint8Array.of(2)],
  ]);
});

it('the last journal object is neither skipped nor destroyed while it cannot be read', () => {
  const node = used('pages');
  node.open().commit([{ slot: slot(0), counters: voted(7) }]);
  [node.acknowledged[0], node.asked[0]] = [7, 7];
  const last = [...node.module.objects.values()].findLast(isJournal);
  node.module.isUnreadable = (object) => object === last;
  expect(failure(() => node.open())).toMatchObject({
    code: 'token-unavailable',
    message: expect.stringContaining('--heal'),
  });
  const healing = node.copy();
  healing.module.isUnreadable = node.module.isUnreadable;
  expect(healing.open({ heal: true }).state.quarantined).toBe(true);
  expect(healing.open().state.quarantined).toBe(true);
  node.module.isUnreadable = () => false;
  node.check(node.open());
});

it.each(['countersDir', 'key ids'])(
  "counters in %s survive the loss of the token's newest object",
  (place) => {
    const node = used(place);
    node.module.objects.delete([...node.module.objects.keys()].at(-1)!);
    node.check(node.open());
  },
);

it.each(['pages', 'pages that move to countersDir'])(
  'counter %s open with `heal` after losing any object, and are in quarantine if a normal start would refuse them',
  (place) => {
    const start = used(place);
    const ids = [...start.module.objects.keys()].slice(1);
    let refusals = 0;
    for (const lost of [...ids.map((id) => [id]), ids]) {
      const node = start.copy();
      for (const id of lost) node.module.objects.delete(id);
      const isRefused = errorOf(() => node.copy().open())?.message.includes('--heal') ?? false;
      refusals += Number(isRefused);
      const healed = node.open({ heal: true });
      expect(healed.state.quarantined).toBe(isRefused);
      // One object holds at most two of the three slots, or an older version of them.
      if (lost.length === 1) expect(SLOTS.filter((one) => healed.read(one).voted > 0)).not.toEqual([]);
      healed.readmit(1, true);
      healed.commit([{ slot: slot(0), counters: voted(9) }]);
      const again = node.open();
      expect([again.read(slot(0)), again.state.quarantined]).toEqual([voted(9), false]);
    }
    expect(refusals).toBeGreaterThan(3);
  },
);
