/** Finds out whether the owner could get a key back. `AccountManager` documents this call. */
import type { Id } from '#protocol/base';
import type { Conflict, SeenEvent } from '#protocol/client';
import {
  isFromRotation,
  PASSCODE,
  type RecoveryMethodId,
  type Registration,
  SECRETS,
} from '#protocol/registration';
import type { Account } from '../account.ts';
import { announcedPasscode } from '../changes/key-change.ts';
import { pendingStartOver } from '../deletion/start-over.ts';
import { conflictsMember } from '../fleet-restore/conflicts.ts';
import type { GuessCounts } from '../low-level/count-guesses.ts';
import { type PendingChange, pendingAnnouncements } from '../low-level/pending-changes.ts';
import type { StartOver } from '../results.ts';
import { ignoreFleetFailure } from '../transport/fleet-failure.ts';
import { joinParts, type Part, readParts, type WholeAccount } from './parts.ts';
import { hasFewGuesses, type IsOwn, keyStateOf, namesOwnerKey, passcodeStateOf } from './passcode-state.ts';
import type { Slot } from './slots.ts';

/** How the owner could recover a backup key. */
export type KeyAccess =
  /** The passcode recovers the key. `isLow` means that at least half of its guesses are used. */
  | { readonly kind: 'passcode'; readonly guesses: GuessCounts; readonly isLow: boolean }
  /**
   * The passcode is locked or missing. `spare` is another recovery method of this key. With `hasSecrets`, an
   * app that keeps secrets under the key may have the key too.
   */
  | {
      readonly kind: 'locked' | 'no-passcode';
      readonly spare: RecoveryMethodId | undefined;
      readonly hasSecrets: boolean;
    }
  /** The passcode opens another key. If this device has announced a new key, `untilMs` is when its wait ends. */
  | { readonly kind: 'replaced'; readonly untilMs?: number }
  /** The nodes have lost the record of the passcode. It may come back. */
  | { readonly kind: 'record-lost' }
  /** No fleet has any data of this key. */
  | { readonly kind: 'nothing' };

/** The result of `AccountManager.health`. */
export interface AccountHealth {
  /** The id of the fleet that this result is based on. */
  readonly fleet: Id;
  readonly access: KeyAccess;
  /**
   * The announced changes that the owner can still cancel, in all fleets. They are listed only if the account
   * has this key.
   */
  readonly waiting: readonly PendingChange[];
  /** The account's events in that fleet, newest first. */
  readonly events: readonly SeenEvent[];
  /** Set if this device knows of changes that a restored fleet lacks. While it is set, do not discard any key. */
  readonly conflicts?: readonly Conflict[];
}

export async function readHealth(account: Account, ownerKey: Uint8Array | undefined): Promise<AccountHealth> {
  const isOwn: IsOwn = ownerKey ? namesOwnerKey(ownerKey) : () => true;
  const isCurrent: IsOwn = ownerKey ? isOwn : (passcode) => !isFromRotation(passcode);
  const isReplaced = (passcode: Slot): boolean => keyStateOf(passcode, isCurrent) === 'replaced';
  const isEnough = (passcode: Slot): boolean =>
    passcode.isLost || isReplaced(passcode) || passcodeStateOf(passcode) === 'usable';
  const parts = await readParts(account.isActive ? account : await account.home(), { isEnough });
  const whole = joinParts(parts);
  const { current, home } = whole;
  // An active fleet that is down may have a later key than the retiring fleet which has answered.
  const missed = parts.failures.find(({ at }) => at.isActive);
  if (missed !== undefined && !home.at.isActive) throw missed.error;
  const { fleet, client, pendingStore } = home.at;
  const access =
    current && isReplaced(current) ? await replacedAt(home, current, isOwn) : accessTo(whole, isOwn);
  return {
    fleet: fleet.id,
    access,
    waiting: ['replaced', 'record-lost', 'nothing'].includes(access.kind) ? [] : whole.waiting,
    events: access.kind === 'nothing' ? [] : home.events,
    ...(await conflictsMember(pendingStore, client.slot(PASSCODE))),
  };
}

/** Determines how a key that has not been replaced could be recovered. */
function accessTo({ slots, current, home: { guesses } }: WholeAccount, isOwn: IsOwn): KeyAccess {
  if (current?.isLost) return { kind: 'record-lost' };
  const state = current && passcodeStateOf(current);
  if (current && guesses && state === 'usable')
    return { kind: 'passcode', guesses, isLow: hasFewGuesses(current) };
  const methods = slots
    .filter(({ registration }) => registration && isOwn(registration))
    .map(({ method }) => method);
  if (methods.length === 0) return { kind: 'nothing' };
  return {
    kind: current && state !== 'stand-in' ? 'locked' : 'no-passcode',
    spare: methods.find((method) => method !== PASSCODE && method !== SECRETS),
    hasSecrets: methods.includes(SECRETS),
  };
}

async function replacedAt({ at, events }: Part, { registration }: Slot, isOwn: IsOwn): Promise<KeyAccess> {
  const waiting =
    (await pendingStartOver(at).catch(ignoreFleetFailure)) ??
    (registration && (await pendingReplacement(at, registration, events, isOwn)));
  return { kind: 'replaced', ...(waiting && { untilMs: waiting.untilMs }) };
}

/**
 * Finds this device's pending request to replace the key, if there is one. Such requests come from a reset order or
 * from an earlier SDK release.
 */
async function pendingReplacement(
  at: Account,
  active: Registration,
  events: readonly SeenEvent[],
  isOwn: IsOwn,
): Promise<StartOver | undefined> {
  const next = await announcedPasscode(at);
  if (next === undefined || !isOwn(next)) return undefined;
  const own = events.filter(({ digest }) => digest === next.digest);
  if (pendingAnnouncements(own, active.generation).length === 0) return undefined;
  const announcedMs = Math.max(...own.flatMap(({ seen }) => seen.map(({ timeMs }) => timeMs)));
  return { untilMs: announcedMs + 1000 * active.core.policy.coolingOffSeconds };
}
