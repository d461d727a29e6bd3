/** Replaces the backup key of a whole account: steps 1 to 3 of docs/spec/rotation.md. revoke.ts has the rest. */

import {
  fail,
  fromUtf8,
  type HoldfastError,
  type Id,
  RECORD_LOST,
  Secret,
  toHex,
  withoutInvisible,
} from '#protocol/base';
import { failInDoubt, failWithCause, guessesLeft, type Input, ownerOf, TooEarly } from '#protocol/client';
import { KEY_HISTORY, PASSCODE, type Policy, type Registration } from '#protocol/registration';
import {
  type Account,
  type BackupKey,
  inAllFleets,
  keeps,
  refuseKey,
  requireDeposited,
  secretOf,
  textOf,
} from '../account.ts';
import {
  distinctKeys,
  EARLIER_KEYS_MAX,
  isSuccessorOf,
  LATEST_KEYS_MAX,
  sealLatestKeys,
  withEarlierKeys,
} from '../attachments/key-history.ts';
import { waitIn } from '../causes.ts';
import { secretsOfAll } from '../changes/secrets.ts';
import { withinLimits } from '../low-level/tenant-limits.ts';
import { claimOlderFleets } from '../move/admission.ts';
import { beginFrom, beginWithCopy } from '../move/first-copy.ts';
import { passcodeInputs } from '../passcode/encoding.ts';
import { choosePasscode, PIN_DIGITS_MIN } from '../passcode/passcode.ts';
import type { AccountItem } from '../reading/items.ts';
import {
  isMadeWith,
  isOccupied,
  overwriteVotes,
  readSlot,
  readSlots,
  registrationsOf,
  type Slot,
  slotOf,
  swapOf,
} from '../reading/slots.ts';
import type { RotateOptions, UnfinishedFleet } from '../results.ts';
import { isFleetFailure } from '../transport/fleet-failure.ts';
import { cautiousPolicy } from './cautious-policy.ts';
import { requireConsent, requireConsentToDrop, unopenedAmong } from './consent.ts';
import { beginHistory, requireKeyHistory } from './earlier-keys.ts';
import {
  forgetPasscodes,
  refuseExposed,
  rememberPasscodes,
  requireOtherPasscode,
} from './exposed-passcodes.ts';
import { deleteLeftoverHistory } from './leftover-history.ts';
import {
  describeUnfinished,
  emptyFleet,
  forgetChanges,
  openVotes,
  type Revocation,
  revokeAtHome,
} from './revoke.ts';

/** The result of `Vault.rotate`. */
export interface Rotated {
  /** The new backup key, 64 hex digits. */
  readonly key: string;
  /** The id of the fleet that has the account now. */
  readonly fleet: Id;
  /** True if an earlier call had activated this key, and this one finished its work. */
  readonly resumed: boolean;
  /**
   * The recovery codes, passkeys and contacts that this call ended, and any items that it deleted without being
   * able to decrypt them.
   */
  readonly ended: readonly AccountItem[];
  /** Other fleets where the old key may still control the account, each with its error. Repeat the call later. */
  readonly unfinished: readonly UnfinishedFleet[];
}

/** The account before the call has changed anything. */
interface Survey {
  /** The slots of all fleets that answer, those of the home fleet first. */
  readonly slots: readonly Slot[];
  /** The passcode registrations that this device saw last. */
  readonly remembered: readonly Registration[];
  readonly failures: ReadonlyMap<Id, HoldfastError>;
}

export async function rotate(
  account: Account,
  old: BackupKey,
  passcode: string,
  options: RotateOptions,
): Promise<Rotated> {
  const given = (options.earlierKeys ?? []).map(secretOf);
  const chosen = options.newKey === undefined ? undefined : secretOf(options.newKey);
  const input = await choosePasscode(withoutInvisible(passcode), options.about, account.policy.pinDigits);
  if (options.oldPasscode !== undefined) requireOtherPasscode(textOf(options.oldPasscode), passcode);
  const home = await account.home();
  home.client.requireRegistering();
  await deleteLeftoverHistory(home, old);
  const survey = await surveyAccount(home);
  const { slots } = survey;
  const current = currentPasscode(survey, old);
  const exposed = withEarlierKeys([old, ...given], registrationsOf(slots));
  const passcodes = [
    ...registrationsOf(slots.filter(({ method }) => method === PASSCODE)),
    ...survey.remembered,
  ];
  await refuseExposed(home, passcodes, exposed, fromUtf8(input.reveal()));
  if (chosen !== undefined && distinctKeys([chosen, ...exposed]).length === exposed.length)
    fail('malformed', '`newKey` is a key that the account has had: make one with generateKey()');

  const resumed = current !== undefined && !keeps(current.registration, old);
  const key = resumed
    ? await findSuccessor(current, old, input, chosen)
    : (chosen ?? new Secret(home.tools.random(32)));
  const dropOldestKeys = options.dropOldestKeys === true;
  const keys = keysToKeep([key, old], given, slots, dropOldestKeys);
  const secrets = secretsOfAll(slots, keys);
  const revocation = {
    home,
    old,
    key,
    keys,
    secrets,
    deleteUnopened: options.deleteUnopened === true,
    dropOldestKeys,
  };
  requireConsent(unopenedAmong(slots, keys), revocation.deleteUnopened);

  const approver = resumed ? key : old;
  const policy = cautiousPolicy(home, current?.registration);
  const closed = await closeVotes(
    slots.filter(({ at }) => at === home),
    revocation,
    approver,
  );
  if (current?.at !== home) {
    const elsewhere = slots.filter(({ at }) => at !== home);
    await claimOlderFleets(elsewhere, approver, keys, revocation.deleteUnopened);
  }
  const replaced = await beginAtHome(
    [...closed, ...slots.filter(({ at }) => at !== home)],
    current,
    approver,
    policy,
  );
  await requireRoomForKeys(revocation, slots, approver, policy);
  try {
    // Register again if the key was passed as `newKey`. No guess was made then, so the active passcode may be
    // another one, or locked.
    if (!resumed || key === chosen) await registerNewKey(revocation, { approver, input, policy, replaced });
    return { key: toHex(key.reveal()), fleet: home.fleet.id, resumed, ...(await revoke(revocation, survey)) };
  } catch (error) {
    if (waitIn(error)?.onHold && !resumed) throw error;
    return failInDoubt(
      error,
      'The old key may still have power, and the new passcode may be active: repeat the rotation with the same passcode',
    );
  }
}

async function surveyAccount(home: Account): Promise<Survey> {
  const slots: Slot[] = [];
  const remembered: Registration[] = [];
  const failures = new Map<Id, HoldfastError>();
  for (const at of inAllFleets(home)) {
    remembered.push(...(await rememberPasscodes(at)));
    try {
      slots.push(...(await readSlots(at)));
    } catch (error) {
      if (at === home || !isFleetFailure(error)) throw error;
      failures.set(at.fleet.id, error);
    }
  }
  requireKeyHistory(slotOf(slots, KEY_HISTORY));
  return { slots, remembered, failures };
}

/**
 * Finds the slot of the current passcode.
 * @returns undefined if the account has no passcode, but has another slot of the old key
 */
function currentPasscode({ slots, failures }: Survey, old: BackupKey): Slot | undefined {
  const current = slots.find(
    ({ method, registration, isLost }) => method === PASSCODE && (registration || isLost),
  );
  if (current?.isLost) fail('record-lost', RECORD_LOST);
  if (current !== undefined) return current;
  const [failure] = failures.values();
  if (failure !== undefined) throw failure;
  const isOwner = slots.some(
    ({ method, registration }) => method !== KEY_HISTORY && keeps(registration, old),
  );
  return isOwner ? undefined : refuseKey();
}

/**
 * Recovers the new key that an interrupted rotation has activated. It may use one guess, but never the last.
 */
async function findSuccessor(
  { at, registration, reports }: Slot,
  old: BackupKey,
  input: Input,
  chosen: BackupKey | undefined,
): Promise<BackupKey> {
  if (registration === undefined || !isSuccessorOf(registration, ownerOf(old).publicKey))
    return fail('not-allowed', 'this account has another backup key now: recover that one, and rotate it');
  if (chosen !== undefined && keeps(registration, chosen)) return chosen;
  const rotated = 'this key has been rotated out already';
  const left = guessesLeft(at.fleet, registration, reports, 0);
  if (left <= 1 && left < registration.core.policy.guesses)
    fail('not-allowed', `${rotated}, and the new passcode has no guess to spare: recover the new key first`);
  const [spelled] = await passcodeInputs(input.reveal(), async () => registration);
  const got = await at.client.recover(PASSCODE, spelled);
  if (got.kind === 'opened') return new Secret(got.opened.secret);
  if (got.kind === 'unfinished') return failWithCause(got, 'the rotation is not finished: try again');
  if (got.kind === 'waiting')
    throw new TooEarly('rate-limited', `${rotated}, and it is too soon for a guess at the new passcode`, {
      secondsLeft: Math.ceil(got.waitMs / 1000),
    });
  if (got.kind !== 'wrong')
    fail('stale-generation', `${rotated}, and the new passcode was locked or deleted meanwhile`);
  if (!got.sure) fail('no-quorum', 'too few nodes answered correctly: try again');
  return fail('wrong-passcode', `${rotated}, under another passcode. That was a guess`, {
    guessesLeft: got.guessesLeft,
  });
}

/**
 * Lists all known keys for the key history. Keys that exceed the history's size limit come last, and the `given`
 * keys are always within the limit.
 * @returns the latest keys first
 */
function keysToKeep(
  latest: readonly BackupKey[],
  given: readonly BackupKey[],
  slots: readonly Slot[],
  mayDrop: boolean,
): readonly BackupKey[] {
  const registrations = registrationsOf(slots);
  const all = distinctKeys([
    ...withEarlierKeys(latest, registrations),
    ...withEarlierKeys(given, registrations),
  ]);
  const earlierKeys = all.length - 1;
  if (earlierKeys <= EARLIER_KEYS_MAX) return all;
  if (!mayDrop) requireConsentToDrop(`an account keeps ${EARLIER_KEYS_MAX} earlier keys`, earlierKeys);
  return distinctKeys([...latest, ...given, ...all]);
}

/**
 * Invalidates the open votes in the home fleet. If the passcode is the old key's only slot, nodes replace it
 * only while there are none.
 * @returns the slots afterwards
 */
async function closeVotes(
  slots: readonly Slot[],
  revocation: Revocation,
  approver: BackupKey,
): Promise<readonly Slot[]> {
  const after = [...slots];
  for (const slot of openVotes(revocation.home, slots, revocation)) {
    if (slot.method === PASSCODE || slot.method === KEY_HISTORY) continue;
    await overwriteVotes(slot, revocation.keys, approver);
    after[slots.indexOf(slot)] = await readSlot(slot.at, slot.method);
  }
  return after;
}

/**
 * Stores a passcode for this key in the home fleet, unless the current passcode is already there.
 * @returns the passcode's slot in the home fleet
 */
async function beginAtHome(
  slots: readonly Slot[],
  current: Slot | undefined,
  key: BackupKey,
  policy: Policy,
): Promise<Slot> {
  const slot = slotOf(slots, PASSCODE);
  if (current === slot) return slot;
  const { client, tools } = slot.at;
  const source =
    current ??
    slots.find((other) => other.method !== KEY_HISTORY && keeps(other.registration, key)) ??
    refuseKey();
  // Use a copy or a random input, never the new passcode: the old key would reveal it.
  const done = isMadeWith(current?.registration, key)
    ? await beginWithCopy(slot, source, key)
    : await beginFrom(slot, source, key, (options) =>
        client.deposit(PASSCODE, key, new Secret(tools.random(32)), { policy, ...options }),
      );
  const { generation } = requireDeposited(done);
  const begun = await readSlot(slot.at, PASSCODE).catch(failInDoubt);
  if (begun.generation !== generation)
    requireDeposited({ kind: 'superseded', generation, mayBeInForce: true });
  return begun;
}

/**
 * Creates the key history in advance if the new passcode's registration cannot hold all earlier keys.
 * @throws `too-large` if keys would be lost
 */
async function requireRoomForKeys(
  { keys, dropOldestKeys }: Revocation,
  slots: readonly Slot[],
  approver: BackupKey,
  policy: Policy,
): Promise<void> {
  const earlierKeys = keys.length - 1;
  const history = slotOf(slots, KEY_HISTORY);
  if (earlierKeys <= LATEST_KEYS_MAX || isOccupied(history)) return;
  if ((await beginHistory(history, approver, slots, policy)) || dropOldestKeys) return;
  requireConsentToDrop(`the fleet is full, and keeps only ${LATEST_KEYS_MAX} earlier keys now`, earlierKeys);
}

interface NewPasscode {
  readonly approver: BackupKey;
  readonly input: Input;
  readonly policy: Policy;
  readonly replaced: Slot;
}

async function registerNewKey(
  { home, old, key, keys }: Revocation,
  { approver, input, policy, replaced }: NewPasscode,
): Promise<void> {
  const { client, tools } = home;
  const options = {
    owner: ownerOf(approver),
    credential: sealLatestKeys(
      key,
      client.slot(PASSCODE),
      ownerOf(old).publicKey,
      keys.slice(1),
      tools.random,
    ),
    pinDigits: home.policy.pinDigits ?? PIN_DIGITS_MIN,
    ...swapOf(replaced),
  };
  const done = await withinLimits(policy, (allowed) =>
    client.deposit(PASSCODE, key, input, { ...options, policy: allowed }),
  );
  if (done.kind === 'waiting' && !done.onHold)
    throw new TooEarly('cooling-off', 'somebody else is replacing this key', {
      secondsLeft: done.secondsLeft,
    });
  // Tolerate a concurrent write. The next read of the account shows which registration is active.
  if (done.kind !== 'superseded') requireDeposited(done);
}

async function revoke(
  revocation: Revocation,
  survey: Survey,
): Promise<Pick<Rotated, 'ended' | 'unfinished'>> {
  const { home } = revocation;
  await forgetChanges(survey.slots, revocation);
  const ended = [...(await revokeAtHome(revocation))];
  const failures = new Map(survey.failures);
  for (const at of home.elsewhere('active', 'retiring').filter(({ fleet }) => !failures.has(fleet.id))) {
    try {
      ended.push(...(await emptyFleet(at, revocation)));
    } catch (error) {
      if (!isFleetFailure(error)) throw error;
      failures.set(at.fleet.id, error);
    }
  }
  for (const at of inAllFleets(home)) await forgetPasscodes(at);
  const distinct = new Map(ended.map((item) => [`${item.kind} ${item.name}`, item]));
  return {
    ended: [...distinct.values()],
    unfinished: [...failures].map(([fleet, error]) => describeUnfinished(fleet, error)),
  };
}
