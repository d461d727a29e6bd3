/** Reads an account's data from each fleet. Its state, overview and health are derived from the result. */
import { medianTimeMs, type SeenEvent } from '#protocol/client';
import { PASSCODE } from '#protocol/registration';
import { type Account, inAllFleets, skipFleet } from '../account.ts';
import { countGuesses, type GuessCounts } from '../low-level/count-guesses.ts';
import { type PendingChange, pendingChanges } from '../low-level/pending-changes.ts';
import { isFleetFailure } from '../transport/fleet-failure.ts';
import { readAll } from '../transport/read-all.ts';
import {
  controlsAccount,
  currentPasscodeAmong,
  OTHER_METHODS,
  readSlot,
  readSlots,
  requireKnownFleets,
  type Slot,
  slotOf,
} from './slots.ts';

/** The part of an account that one fleet has. */
export interface Part {
  readonly at: Account;
  /** All slots, the passcode first. With the option `isEnough`, only the slots that were needed. */
  readonly slots: readonly Slot[];
  /** The account's events, newest first. */
  readonly events: readonly SeenEvent[];
  /** The announced changes that the owner can still cancel. */
  readonly waiting: readonly PendingChange[];
  /** The passcode's guesses. Absent without a passcode. */
  readonly guesses?: GuessCounts;
  /** The time until the next guess is allowed. With the option `isEnough` it is not requested, and is 0. */
  readonly waitMs: number;
}

export interface Parts {
  /** The part in the vault's own fleet comes first. */
  readonly parts: readonly [Part, ...Part[]];
  /** The other fleets that may have a part, and did not answer. */
  readonly failures: readonly { readonly at: Account; readonly error: Error }[];
}

export const timeOf = ({ seen }: SeenEvent): number => medianTimeMs(seen.map(({ timeMs }) => timeMs));

const readEvents = async ({ client }: Account): Promise<readonly SeenEvent[]> =>
  (await client.events(PASSCODE)).events;

interface PartsOptions {
  /** The events of the vault's own fleet, if the caller has read them. */
  readonly events?: readonly SeenEvent[];
  /**
   * Shortens the read, for example before a backup. If this function accepts a fleet's passcode, that fleet gets
   * only two requests. Otherwise the other recovery methods and the secrets are read too.
   */
  readonly isEnough?: (passcode: Slot) => boolean;
}

/** Reads this fleet, and the others that may have a part of the account. */
export async function readParts(account: Account, { events, isEnough }: PartsOptions = {}): Promise<Parts> {
  const own = await readPart(account, events ?? (await readEvents(account)), isEnough);
  const current = currentPasscodeAmong(own.slots);
  const isAtHome = account.isActive && current !== undefined;
  // If the current passcode fails `isEnough`, read older fleets in full, even if their copy of it passes.
  const isEnoughElsewhere =
    isEnough && ((passcode: Slot) => isEnough(passcode) && isEnough(current ?? passcode));
  const parts: [Part, ...Part[]] = [own];
  const failures: Parts['failures'][number][] = [];
  for (const at of isAtHome ? account.elsewhere('retiring') : inAllFleets(account).slice(1)) {
    try {
      if ((await at.client.hasOwner()) !== false)
        parts.push(await readPart(at, await readEvents(at), isEnoughElsewhere));
    } catch (error) {
      if (!isFleetFailure(error)) throw error;
      if (!at.isActive) skipFleet(at)(error);
      failures.push({ at, error });
    }
  }
  return { parts, failures };
}

async function readPart(
  at: Account,
  events: readonly SeenEvent[],
  isEnough: PartsOptions['isEnough'],
): Promise<Part> {
  const slots = await (isEnough ? readNeededSlots(at, isEnough) : readSlots(at));
  // Ignore announcements in a fleet that the account has left: they can never take effect.
  const waiting = slots.some(controlsAccount) ? await pendingChanges(at.client, events) : [];
  const { registration, status, isLocked } = slotOf(slots, PASSCODE);
  if (registration === undefined) return { at, slots, events, waiting, waitMs: 0 };
  const guesses = countGuesses(at.listed, status, events);
  const mayWait =
    !isLocked && guesses.guessesLeft > 0 && guesses.guessesLeft < registration.core.policy.guesses;
  const waitMs = mayWait && !isEnough ? await at.client.wait(PASSCODE) : 0;
  return { at, slots, events, waiting, guesses, waitMs };
}

async function readNeededSlots(at: Account, isEnough: (passcode: Slot) => boolean): Promise<readonly Slot[]> {
  const passcode = await readSlot(at, PASSCODE);
  if (isEnough(passcode)) return [passcode];
  return [passcode, ...(await readAll(OTHER_METHODS, (method) => readSlot(at, method)))];
}

/** The account's data from all fleets, combined. */
export interface WholeAccount {
  /** The slots of all fleets. */
  readonly slots: readonly Slot[];
  /** The passcode that determines the current key. */
  readonly current: Slot | undefined;
  /** The part that has the current passcode, or else the part in the vault's own fleet. */
  readonly home: Part;
  readonly waiting: readonly PendingChange[];
}

/**
 * @throws the error of an unreachable fleet if no passcode was found: an outage must not look like an empty account
 */
export function joinParts({ parts, failures }: Parts): WholeAccount {
  const slots = parts.flatMap((part) => part.slots);
  const current = currentPasscodeAmong(slots);
  if (current === undefined && failures[0]) throw failures[0].error;
  requireKnownFleets(slots);
  const home = parts.find(({ at }) => at === current?.at) ?? parts[0];
  return { slots, current, home, waiting: parts.flatMap((part) => part.waiting) };
}
