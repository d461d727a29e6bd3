/** Compares each read of the account with the previous one (the baseline), to find other devices' changes. Pure. */
import type { Id } from '#protocol/base';
import type { AccountMethod, AccountReading, MethodKind } from '../../vault/reading/reading.ts';
import type { MethodChange } from '../state/types.ts';

/** The maximum number of undismissed changes that are kept. Beyond it, the oldest is dropped. */
const CHANGES_MAX = 16;

interface KnownMethod extends AccountMethod {
  readonly slot: Id;
}

/** The account's state as this device last saw it under one key. */
export interface Baseline {
  /** The key's public owner key. */
  readonly owner: string;
  readonly methods: readonly KnownMethod[];
  readonly home: AccountReading['home'];
  readonly hasLeftSoftware: boolean;
  /** The changes by other devices that the person has not dismissed. */
  readonly changes: readonly MethodChange[];
}

export interface FoundChange extends MethodChange {
  /** Whether this device has made the change. */
  readonly isOwn: boolean;
}

function methodsIn({ slots }: AccountReading): KnownMethod[] {
  const methods = slots.flatMap(({ slot, method }) => (method ? [{ ...method, slot }] : []));
  return methods.filter((method, at) => methods.findIndex(({ id }) => id === method.id) === at);
}

export const baselineOf = (owner: string, reading: AccountReading): Baseline => ({
  owner,
  methods: methodsIn(reading),
  home: reading.home,
  hasLeftSoftware: false,
  changes: [],
});

/** Tells whether a restore of the fleet explains why a method differs. The alert `fleet-restored` reports that. */
const isRestored = ({ conflicts, passcode }: AccountReading, kind: MethodKind): boolean =>
  conflicts.some((conflict) => conflict.kind === kind) ||
  (kind === 'passcode' && passcode?.fromSnapshot !== undefined);

/** An account has several passkeys, and one method of each other kind. */
const replaces = (method: KnownMethod, old: KnownMethod): boolean =>
  method.kind === old.kind && method.kind !== 'passkey';

/** Tells whether an absent method may not be removed: its record is lost, or its fleet is unreachable. */
const mayStillExist = (method: KnownMethod, { isComplete, slots }: AccountReading): boolean =>
  !isComplete || slots.some(({ slot, isLost }) => isLost && slot === method.slot);

function describeChange(
  { id, kind, name }: KnownMethod,
  change: MethodChange['change'],
  isOwn: boolean,
  noticedAtMs: number,
): FoundChange {
  return {
    id: `${change} ${id}`,
    change,
    method: kind,
    noticedAtMs,
    isOwn,
    ...(name !== undefined && { name }),
  };
}

function describeStored(
  method: KnownMethod,
  absent: readonly KnownMethod[],
  reading: AccountReading,
): FoundChange {
  const change = absent.some((old) => replaces(method, old)) ? 'changed' : 'added';
  const isOwn = reading.slots.some((slot) => slot.isWrittenHere && slot.method?.id === method.id);
  return describeChange(method, change, isOwn, reading.readAtMs);
}

function describeRemoved(method: KnownMethod, reading: AccountReading): FoundChange {
  const isOwn = reading.slots.some(({ slot, isWrittenHere }) => isWrittenHere && slot === method.slot);
  return describeChange(method, 'removed', isOwn, reading.readAtMs);
}

/**
 * Finds what has changed since the baseline.
 * @param reading a read of the account while it has the baseline's key
 * @returns the next baseline, and the changes, including this device's own
 */
export function compare(
  before: Baseline,
  reading: AccountReading,
): { readonly baseline: Baseline; readonly found: readonly FoundChange[] } {
  const { home } = reading;
  const present = methodsIn(reading);
  const added = present.filter(({ id }) => !before.methods.some((known) => known.id === id));
  const absent = before.methods.filter(({ id }) => !present.some((method) => method.id === id));
  const unreplaced = absent.filter((old) => !added.some((method) => replaces(method, old)));
  const unknown = unreplaced.filter((old) => mayStillExist(old, reading));
  const removed = unreplaced.filter((old) => !unknown.includes(old));

  const found = [
    ...added.map((method) => describeStored(method, absent, reading)),
    ...removed.map((method) => describeRemoved(method, reading)),
  ];
  const toReport = found
    .filter(({ isOwn, method }) => !isOwn && !isRestored(reading, method))
    .map(({ isOwn: _, ...change }) => change);
  const unanswered = before.changes.filter(({ id }) => !toReport.some((change) => change.id === id));
  return {
    found,
    baseline: {
      owner: before.owner,
      methods: [...present, ...unknown],
      home,
      hasLeftSoftware: before.hasLeftSoftware || (before.home.isSoftware && before.home.fleet !== home.fleet),
      changes: [...unanswered, ...toReport].slice(-CHANGES_MAX),
    },
  };
}
