/** Reads the account details that a settings screen shows. `AccountManager` documents these calls. */

import { equalBytes, type Id } from '#protocol/base';
import type { Conflict, SeenEvent, SlotStatus } from '#protocol/client';
import { ALL_METHODS, KEY_HISTORY, PASSCODE, type RecoveryMethodId } from '#protocol/registration';
import { type Account, skipFleet } from '../account.ts';
import { conflictsMember } from '../fleet-restore/conflicts.ts';
import type { GuessCounts } from '../low-level/count-guesses.ts';
import type { PendingChange } from '../low-level/pending-changes.ts';
import { type ActiveMethod, activeMethodOf } from '../passkeys/passkey-client.ts';
import { readAll } from '../transport/read-all.ts';
import { type Parts, readParts } from './parts.ts';
import { namesOwnerKey } from './passcode-state.ts';
import { methodIdOf } from './reading.ts';
import { rotationsIn } from './rotation-events.ts';
import { readSlot, type Slot, slotOf } from './slots.ts';

/** A recovery method of an account, or its secrets. */
export interface RecoveryMethod extends ActiveMethod {
  /** The id for `BackupAccount.removeMethod`. */
  readonly id: string;
  /** The id of the fleet that has it. */
  readonly fleet: Id;
}

/** An account as its nodes report it. */
export interface Overview {
  /**
   * The passcode's status, with the report of each node. `lost` means that the account has a passcode which
   * the nodes cannot open now.
   */
  readonly passcode: SlotStatus;
  /**
   * The passcode's guess counts, absent without a passcode. `waitMs` is the time until the next guess is
   * allowed.
   */
  readonly guesses?: GuessCounts & { readonly waitMs: number };
  /** The recovery methods in this fleet, followed by those that are only in a retiring fleet. */
  readonly methods: readonly RecoveryMethod[];
  /** The announced changes that the owner can still cancel, including those in retiring fleets. */
  readonly waiting: readonly PendingChange[];
  /**
   * The account's events in this fleet, newest first. `method` is undefined for a slot that this release does
   * not know. `isRotation` marks a new passcode that came with a new key. The nodes do not record that, so it is inferred
   * from when the earlier keys were written.
   */
  readonly events: readonly (SeenEvent & {
    readonly method: RecoveryMethodId | undefined;
    readonly isRotation?: true;
  })[];
  /** The other retiring fleets that still have a recovery method or secrets of the passcode's key. */
  readonly unmoved: readonly Id[];
  /** Retiring fleets that did not answer. The other fields omit the data in those fleets. */
  readonly unreached: readonly Id[];
  /** Set if this device knows of changes that a restored fleet lacks. While it is set, do not discard any key. */
  readonly conflicts?: readonly Conflict[];
}

/** Lists the recovery methods among these slots. A method whose record is lost opens nothing, and is left out. */
const methodsAmong = (slots: readonly Slot[]): readonly RecoveryMethod[] =>
  slots.flatMap(({ at, method, registration }) =>
    registration === undefined || method === KEY_HISTORY
      ? []
      : { ...activeMethodOf(method, registration), id: methodIdOf(registration), fleet: at.fleet.id },
  );

export const methodsIn = async (at: Account): Promise<readonly RecoveryMethod[]> =>
  methodsAmong(await readAll(ALL_METHODS, (method) => readSlot(at, method)));

/**
 * Tells whether two recovery methods open with the same input, which means that one is a move's copy of the
 * other.
 */
export const isSameMethod = (first: ActiveMethod, other: ActiveMethod): boolean =>
  equalBytes(first.registration.core.unlockKey, other.registration.core.unlockKey);

const withoutCopies = (methods: readonly RecoveryMethod[]): readonly RecoveryMethod[] =>
  methods.filter((method) => methods.find((candidate) => isSameMethod(candidate, method)) === method);

export async function readMethods(account: Account): Promise<readonly RecoveryMethod[]> {
  const elsewhere = account.elsewhere('retiring').map((at) => methodsIn(at).catch(skipFleet(at)));
  const all = await Promise.all([methodsIn(account), ...elsewhere]);
  return withoutCopies(all.flatMap((methods) => methods ?? []));
}

export const readOverview = async (account: Account): Promise<Overview> =>
  overviewOf(await readParts(account));

export async function overviewOf({ parts: [here, ...others], failures }: Parts): Promise<Overview> {
  const { client, pendingStore } = here.at;
  const passcode = slotOf(here.slots, PASSCODE).status;
  const retiring = others.filter(({ at }) => !at.isActive);
  const left = retiring.flatMap(({ slots }) => methodsAmong(slots));
  const isOwn = namesOwnerKey(passcode.registration?.core.ownerKey ?? new Uint8Array());
  const bySlot = new Map(ALL_METHODS.map((method) => [client.slot(method), method]));
  const rotations = await rotationsIn(here);
  return {
    passcode,
    ...(here.guesses && { guesses: { ...here.guesses, waitMs: here.waitMs } }),
    methods: withoutCopies([...methodsAmong(here.slots), ...left]),
    waiting: [here, ...retiring].flatMap(({ waiting }) => waiting),
    events: here.events.map((event) => ({
      ...event,
      method: bySlot.get(event.slot),
      ...(rotations.includes(event) && { isRotation: true }),
    })),
    ...(await conflictsMember(pendingStore, client.slot(PASSCODE))),
    unmoved: [...new Set(left.filter(({ registration }) => isOwn(registration)).map(({ fleet }) => fleet))],
    unreached: failures.filter(({ at }) => !at.isActive).map(({ at }) => at.fleet.id),
  };
}
