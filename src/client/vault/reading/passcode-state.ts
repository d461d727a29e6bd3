/** Derives an account's key and passcode states from its passcode slot. All views of an account use this. Pure. */
import { equalBytes } from '#protocol/base';
import { credibleMax, guessesLeft } from '#protocol/client';
import type { Registration } from '#protocol/registration';
import { isStandIn } from '../passcode/encoding.ts';
import type { KeyState } from '../results.ts';
import type { PasscodeReading } from './reading.ts';
import type { Slot } from './slots.ts';

/** Tells whether a registration belongs to the caller's key. */
export type IsOwn = (registration: Registration) => boolean;

export const namesOwnerKey =
  (ownerKey: Uint8Array): IsOwn =>
  ({ core }) =>
    equalBytes(core.ownerKey, ownerKey);

/** Tells whether a key is the account's current one, which is the key that the passcode opens. */
export function keyStateOf({ registration }: Slot, isOwn: IsOwn): KeyState {
  if (registration === undefined) return 'nothing';
  return isOwn(registration) ? 'current' : 'replaced';
}

/** Returns the highest value of a counter that lying nodes cannot have invented. */
export function countIn({ at, generation, reports }: Slot, counter: 'tried' | 'cleared'): number {
  const current = reports.filter((report) => report.generation === generation);
  return credibleMax(
    current.map((report) => report[counter]),
    at.fleet,
  );
}

/** Returns the guesses that are certainly left. */
export const guessesLeftAt = ({ at, registration, reports, isLocked }: Slot): number =>
  registration === undefined || isLocked ? 0 : guessesLeft(at.fleet, registration, reports, 0);

/** Tells whether at least half of a passcode's guesses are gone. */
export const hasFewGuesses = (slot: Slot): boolean =>
  2 * guessesLeftAt(slot) <= (slot.registration?.core.policy.guesses ?? 0);

/** Tells whether the person can use a passcode. */
export function passcodeStateOf(slot: Slot): PasscodeReading['state'] {
  if (slot.registration === undefined) return 'lost';
  if (isStandIn(slot.registration)) return 'stand-in';
  if (slot.isLocked) return 'locked';
  return guessesLeftAt(slot) === 0 ? 'last-guess' : 'usable';
}
