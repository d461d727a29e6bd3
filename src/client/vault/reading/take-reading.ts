/**
 * Reads an account for `accountState`. A poll shows whether any node has changed. If so, two requests show whether
 * the account has, and only then is it read slot by slot.
 */
import { type Id, isId, toHex, utf8 } from '#protocol/base';
import { ownerOf, type SeenEvent } from '#protocol/client';
import { simulatedNodes } from '#protocol/fleet';
import {
  CONTACTS,
  isFromRotation,
  KEY_HISTORY,
  PASSCODE,
  RECOVERY_CODE,
  SECRETS,
} from '#protocol/registration';
import { hash } from '#protocol/statements';
import { type Account, type BackupKey, inAllFleets, keeps, secretOf } from '../account.ts';
import { readPendingReset } from '../deletion/start-over.ts';
import { groupChanges } from '../low-level/group-changes.ts';
import { type PendingChange, pendingAnnouncements } from '../low-level/pending-changes.ts';
import { isFleetFailure } from '../transport/fleet-failure.ts';
import {
  contactRecoveriesIn,
  describeMethods,
  describeSlots,
  isMethodKind,
  recoveryIdOf,
} from './method-reading.ts';
import { overviewOf } from './overview.ts';
import { joinParts, type Part, type Parts, readParts, timeOf } from './parts.ts';
import { countIn, guessesLeftAt, hasFewGuesses, passcodeStateOf } from './passcode-state.ts';
import { pollIfUseful, reconciledOf, withBaseline } from './poll.ts';
import type { ReadOptions } from './read-options.ts';
import {
  type AccountReading,
  type ContactRecovery,
  methodIdOf,
  type PasscodeReading,
  type RequestReading,
} from './reading.ts';
import {
  controlsAccount,
  isMadeWith,
  isSettledWithoutHistory,
  readSlotFromQuorum,
  type Slot,
  slotOf,
} from './slots.ts';

const ownerIn = (slot: Slot | undefined): string | undefined =>
  slot?.registration && toHex(slot.registration.core.ownerKey);

export async function takeReading(account: Account, options: ReadOptions): Promise<AccountReading> {
  const readAtMs = account.clock();
  const poll = await pollIfUseful(account, options);
  if (poll?.unchanged)
    return { ...poll.unchanged, readAtMs, conflicts: (await reconciledOf(account)).conflicts };

  const passcode = await readSlotFromQuorum(account, PASSCODE);
  const feed = await account.client.events(PASSCODE);
  const details = await detailsOf(passcode, feed.events, options);
  // Load the conflicts last, because they are detected while the slots are read.
  const reconciled = await reconciledOf(account);
  const reading = { ...details, readAtMs, conflicts: reconciled.conflicts };
  if (poll === undefined) return reading;
  const hasChanged = reading.fingerprint !== options.previous?.fingerprint;
  return withBaseline(reading, poll, { passcode, feed, reconciled, hasChanged });
}

/** Returns the previous reading's details if the passcode and the events are unchanged. Otherwise reads each slot. */
async function detailsOf(
  passcode: Slot,
  events: readonly SeenEvent[],
  options: ReadOptions,
): Promise<Details> {
  const { previous, isThorough, onOverview } = options;
  const fingerprint = fingerprintOf(passcode, events, options);
  const keys = (options.keys ?? []).map(secretOf);
  const checkedWith = keys
    .filter((key) => passcode.registration === undefined || keeps(passcode.registration, key))
    .map((key) => toHex(ownerOf(key).publicKey));
  // Only a backup key can expose methods that falsely claim to open it. So do not reuse details that were read
  // without one of these keys.
  const isUnchanged =
    previous?.fingerprint === fingerprint && checkedWith.every((key) => previous.checkedWith?.includes(key));
  if (isUnchanged && !isThorough) return previous;
  const found = await readParts(passcode.at, { events });
  onOverview?.(await overviewOf(found));
  return { ...(await describeParts(found, { keys, fingerprint }, options)), checkedWith };
}

type Details = Omit<AccountReading, 'readAtMs' | 'conflicts'>;

/**
 * Hashes everything that a reading's details depend on, to detect an unchanged account. Each write and each
 * announcement leaves an event at a quorum. Events are hashed as sets of digests, because nodes record one
 * write under different kinds and times.
 */
function fingerprintOf(
  passcode: Slot,
  events: readonly SeenEvent[],
  { ownChanges = [], resetHandle }: ReadOptions,
): string {
  const digestsOf = (...kinds: readonly SeenEvent['kind'][]): readonly Id[] =>
    [...new Set(events.filter(({ kind }) => kinds.includes(kind)).map(({ digest }) => digest))].sort();
  const parts = [
    passcode.at.client.slot(PASSCODE),
    inAllFleets(passcode.at).map(({ fleet, isActive }) => [fleet.id, isActive]),
    [passcode.version, passcode.isLocked, passcode.fromSnapshot],
    [countIn(passcode, 'tried'), countIn(passcode, 'cleared')],
    digestsOf('registered', 'replaced', 'deleted', 'freed'),
    digestsOf('freeing'),
    contactRecoveriesIn(passcode.at, events).map(recoveryIdOf).sort(),
    pendingAnnouncements(events, 0)
      .map(({ digest }) => digest)
      .sort(),
    [ownChanges, resetHandle],
  ];
  return hash(utf8(JSON.stringify(parts)));
}

const guessRunOf = (slot: Slot): string => `${slot.version} ${countIn(slot, 'cleared')}`;

interface FirstLook {
  readonly keys: readonly BackupKey[];
  readonly fingerprint: string;
}

async function describeParts(
  found: Parts,
  { keys, fingerprint }: FirstLook,
  options: ReadOptions,
): Promise<Details> {
  const { parts, failures } = found;
  const { slots, current, home, waiting } = joinParts(found);
  const account = parts[0].at;
  const isComplete = failures.length === 0;
  const held = slots.filter(controlsAccount);
  const owner =
    ownerIn(current) ?? ownerWithoutPasscode(slots, options.previous?.owner ?? options.knownOwner);
  // Find the device's key that matches the owner. Anybody can name a public owner key, so only the backup key
  // can show whether a slot really opens it.
  const key = keys.find((candidate) =>
    held.some((slot) => ownerIn(slot) === owner && keeps(slot.registration, candidate)),
  );
  const isOwn = (slot: Slot): boolean =>
    slot.registration !== undefined &&
    ownerIn(slot) === owner &&
    (!key || isMadeWith(slot.registration, key));

  const passcode = current && describePasscode(current, home, isOwn(current), options.previous);
  const usable = held.filter(
    (slot) => isOwn(slot) && (slot.method !== PASSCODE || (slot === current && passcode?.state === 'usable')),
  );
  const otherOwners = [
    ...new Set(held.filter((slot) => !isOwn(slot)).flatMap((slot) => ownerIn(slot) ?? [])),
  ];
  const isRotated =
    otherOwners.length === 0 &&
    (isOwn(slotOf(home.slots, KEY_HISTORY)) || isSettledWithoutHistory(home.slots));
  const isUnmoved = held.some((slot) => !slot.at.isActive && isOwn(slot));
  const waitsMs = held.flatMap(({ registration }) =>
    registration ? 1000 * registration.core.policy.coolingOffSeconds : [],
  );
  const { isCertain, ...requests } = await readRequests(account, waiting, options);
  const code = held.find(({ method }) => method === RECOVERY_CODE);
  const order = home.events.find(({ kind }) => kind === 'freeing' || kind === 'freed');
  return {
    account: account.client.slot(PASSCODE),
    ...(isComplete &&
      isCertain &&
      account.isActive &&
      held.every(({ at }) => at === account) && { fingerprint }),
    version: versionOf(slotOf(home.slots, PASSCODE)),
    isComplete,
    isEmpty: held.length === 0,
    ...(owner && { owner }),
    ...(passcode && { passcode }),
    methods: describeMethods(usable),
    slots: await describeSlots(
      slots.filter((slot) => slot.method !== PASSCODE || slot.at === home.at),
      isOwn,
    ),
    contactRecoveries: parts.flatMap(contactRecoveriesOf),
    home: {
      fleet: home.at.fleet.id,
      isSoftware: simulatedNodes(home.at.listed).length >= home.at.fleet.threshold,
    },
    hasSecrets: held.some((slot) => slot.method === SECRETS && isOwn(slot)),
    hasRecoveryCode: code !== undefined,
    ...(code?.registration && { recoveryCodeId: methodIdOf(code.registration) }),
    otherOwners,
    rotation: isFromRotation(current?.registration) ? (isRotated ? 'rotated' : 'interrupted') : 'none',
    unmoved: isUnmoved ? (home.at.isActive ? 'rest' : 'passcode') : 'nothing',
    ...(waitsMs.length > 0 && { waitingTimeMs: Math.min(...waitsMs) }),
    ...requests,
    ...(order?.kind === 'freeing' && { resetOrderedAtMs: timeOf(order) }),
  };
}

const contactRecoveriesOf = ({ at, events, slots }: Part): readonly ContactRecovery[] =>
  contactRecoveriesIn(at, events).map((event) => ({
    id: recoveryIdOf(event),
    isOfCurrentContacts: event.digest === slotOf(slots, CONTACTS).registration?.digest,
  }));

/**
 * Returns a version that differs between fleets. A digest already does; any other version gets the fleet's
 * id.
 */
const versionOf = ({ at, version }: Slot): string => (isId(version) ? version : `${version} ${at.fleet.id}`);

/**
 * Finds the current owner key of an account without a passcode. It prefers the key that the device knows,
 * unless the other slots contradict it.
 */
function ownerWithoutPasscode(slots: readonly Slot[], known: string | undefined): string | undefined {
  const held = slots.filter(controlsAccount);
  if (held.length === 0) return undefined;
  const owners = [...slots.filter(({ method }) => method === KEY_HISTORY), ...held].flatMap(
    (slot) => ownerIn(slot) ?? [],
  );
  return owners.find((owner) => owner === known) ?? owners[0] ?? known;
}

function describePasscode(
  slot: Slot,
  { events, guesses, waitMs }: Part,
  opensKey: boolean,
  previous: AccountReading | undefined,
): PasscodeReading {
  const { at, registration, fromSnapshot } = slot;
  const none = {
    guessesLeft: 0,
    guessesUsed: 0,
    guessRun: slot.version,
    ...(slot.isLost && { isRecordLost: true as const }),
  };
  if (slot.isLost && previous?.passcode?.state === 'stand-in') return { state: 'stand-in', ...none };
  const state = opensKey ? passcodeStateOf(slot) : 'lost';
  if (guesses === undefined || state === 'lost' || state === 'stand-in') return { state, ...none };
  const lastGuess = events.find(({ kind, digest }) => kind === 'guess' && digest === registration?.digest);
  const lastGuessAtMs = lastGuess && timeOf(lastGuess);
  return {
    state,
    guessesLeft: guessesLeftAt(slot),
    guessesUsed: guesses.guessesUsed,
    ...(hasFewGuesses(slot) && { isLow: true as const }),
    guessRun: guessRunOf(slot),
    ...(lastGuessAtMs && { lastGuessAtMs }),
    ...(waitMs > 0 && { retryAtMs: Math.ceil(at.clock() + waitMs) }),
    ...(fromSnapshot && { fromSnapshot }),
  };
}

/**
 * Lists the announced requests, and when this device's reset is due. If the reachable nodes cannot tell the state
 * of that reset, its previous date is kept as long as it is still announced.
 */
async function readRequests(
  account: Account,
  waiting: readonly PendingChange[],
  { previous, ownChanges = [], resetHandle }: ReadOptions,
): Promise<Pick<AccountReading, 'requests' | 'resetAtMs'> & { readonly isCertain: boolean }> {
  const ownBefore = (previous?.requests ?? []).flatMap(({ isOwn, digests }) => (isOwn ? digests : []));
  const requestsWith = (ofReset: readonly Id[]): readonly RequestReading[] =>
    describeRequests(waiting, [...ownChanges, ...ownBefore, ...ofReset]);
  try {
    const reset = await readPendingReset(account, { handle: resetHandle });
    return {
      requests: requestsWith(reset?.digests ?? []),
      ...(reset && { resetAtMs: reset.untilMs }),
      isCertain: true,
    };
  } catch (error) {
    if (!isFleetFailure(error)) throw error;
    const requests = requestsWith([]);
    const resetAtMs = requests.some(({ isOwn }) => isOwn) ? previous?.resetAtMs : undefined;
    return { requests, ...(resetAtMs !== undefined && { resetAtMs }), isCertain: false };
  }
}

/**
 * Groups the announced changes into requests. This device's announcements are grouped separately, so that its
 * own reset never hides somebody else's request.
 */
function describeRequests(waiting: readonly PendingChange[], own: readonly Id[]): readonly RequestReading[] {
  return [false, true].flatMap((isOwn) =>
    groupChanges(waiting.filter(({ digest }) => own.includes(digest) === isOwn)).map(
      ({ kind, changes, announcedMs, earliestMs }) => ({
        digests: changes.map(({ digest }) => digest),
        change: kind,
        methods: [...new Set(changes.map(({ method }) => method.kind))].filter(isMethodKind),
        requestedAtMs: announcedMs,
        effectiveAtMs: earliestMs,
        isOwn,
      }),
    ),
  );
}
