/** Gets the key onto this device. `BackupAccount` documents this action. */
import {
  fail,
  fromUtf8,
  type Id,
  isId,
  propertiesOf,
  Secret,
  withLatinDigits,
  withoutInvisible,
} from '#protocol/base';
import { failWithCause } from '#protocol/client';
import { PASSCODE } from '#protocol/registration';
import { contactRecoveriesIn, recoveryIdOf } from '../../vault/reading/method-reading.ts';
import type { MethodKind } from '../../vault/reading/reading.ts';
import { ignoreFleetFailure } from '../../vault/transport/fleet-failure.ts';
import { clientOf } from '../../vault/vault.ts';
import type { Device } from '../device/device.ts';
import { activate, isSameKey, ownerKeyOf, withKey } from '../device/key-list.ts';
import { withRecoveries } from '../device/observe.ts';
import type { UnlockInput } from '../options.ts';
import { type Look, refresh } from '../refresh.ts';
import { type ActionResult, isForDeveloper, Outcome, STATE_CHANGED, waitUntil } from '../results.ts';
import { counted } from '../state/messages.ts';
import { cancelWith, describeCancelled } from './cancel.ts';
import { noteProof, openSealedKey } from './check-passcode.ts';

const LOCKED: ActionResult & { kind: 'locked' } = {
  kind: 'locked',
  message: 'Your passcode is locked. Use another recovery method, or request a reset.',
};
const RECORD_LOST: ActionResult = {
  kind: 'locked',
  message:
    'The service has lost the record of your passcode. Use another recovery method, or request a reset.',
};
const EARLIER_KEY: ActionResult & { kind: 'earlier-key' } = {
  kind: 'earlier-key',
  message: 'This is not the current key of your account. It can open only backups that were made with it.',
};

const RESTORED: ActionResult = {
  kind: 'state-changed',
  message: 'The service was restored, so an earlier passcode may apply. Nothing was tried yet.',
};

const wrong = (what: string): ActionResult => ({ kind: 'wrong', message: `${what} not open your backups.` });

/** Saves a typed or scanned key before the fleet is asked, because it opens backups without the fleet. */
export async function keepTypedKey(device: Device, method: UnlockInput): Promise<void> {
  if (!('key' in method)) return;
  const key = parseKey(method.key);
  // Ignore a failure here: `unlock` saves the key again, and reports a failure after it has cancelled pending
  // requests.
  await device.updateKeys((keys) => withKey(keys, key)).catch(() => undefined);
}

export function parseKey(typed: string): string {
  const digits = withLatinDigits(withoutInvisible(typed.normalize('NFKC')))
    .replace(/[\s\u2010-\u2015-]/g, '')
    .toLowerCase();
  return isId(digits)
    ? digits
    : fail('malformed', 'a key has 64 characters: the digits, and the letters a to f');
}

export function requireUnlockMethod(method: UnlockInput): void {
  const { passcode, recoveryCode, key, passkey, contactCodes } = propertiesOf(method);
  const isGiven = [
    typeof passcode === 'string' || passcode instanceof Secret,
    ...[recoveryCode, key].map((text) => typeof text === 'string'),
    passkey === true,
    Array.isArray(contactCodes),
  ];
  if (isGiven.filter(Boolean).length !== 1 || Object.keys(method).length !== 1)
    fail(
      'configuration',
      'expected one of { passcode }, { recoveryCode }, { key }, { passkey: true } and { contactCodes }',
    );
}

/**
 * Returns the recovery method that this input proves the person has. A printed key and contacts' codes prove none:
 * people use them when they have lost their other methods.
 */
function provedBy(method: UnlockInput): MethodKind | undefined {
  if ('passcode' in method) return 'passcode';
  if ('recoveryCode' in method) return 'recovery-code';
  return 'passkey' in method ? 'passkey' : undefined;
}

/** A key, and the number of nodes that gave false answers while it was recovered. */
interface Recovery {
  readonly key: string;
  readonly liars?: readonly unknown[];
}

export async function unlock(first: Look, method: UnlockInput): Promise<ActionResult> {
  const { key, liars = [] } = await recover(first, method);
  const result = await useKey(first, method, key);
  return liars.length === 0 ? result : { ...result, liars: liars.length };
}

async function useKey(first: Look, method: UnlockInput, key: string): Promise<ActionResult> {
  const { device, signal } = first;
  const current = device.currentKey;
  const wasCurrent = current !== undefined && isSameKey(current, { key });
  // Save the recovered key before any further request. Report a failure only later: it must not keep the
  // owner from cancelling.
  const saving = device.updateKeys((keys) => withKey(keys, key, { recipient: undefined }));
  await saving.catch(() => undefined);
  // Another device may have replaced the key since the reading.
  const look = ownerKeyOf(key) === first.reading.owner ? first : await refresh(device, { signal });
  if (ownerKeyOf(key) !== look.reading.owner || (!wasCurrent && mayHaveLaterKey(look)))
    return saving.then(() => ({ ...EARLIER_KEY, owner: ownerKeyOf(key) }));

  const adopting = saving.then(() =>
    wasCurrent && !('key' in method) ? undefined : adopt(look, key, 'key' in method),
  );
  await adopting.catch(() => undefined);
  // Tolerate a failed cancellation. The device has the key anyway, and the alert stays as long as the request
  // does.
  const cancelling = await cancelWith(keepsOwnRecovery(look, method), { key }).catch((error: unknown) => {
    if (isForDeveloper(error)) throw error;
    return undefined;
  });
  await adopting;
  const proved = provedBy(method);
  if (proved) await noteProof(device, proved, key);
  if (proved) await noteKnownMethod(look, proved);
  if (cancelling?.kind === 'done')
    return { ...cancelling, message: `Unlocked. ${describeCancelled(cancelling.cancelled ?? 0)}`.trim() };
  return {
    kind: 'done',
    cancelled: 0,
    message: 'Unlocked, but a pending request could not be cancelled. See the alert.',
    ...(cancelling?.cancellations && { cancellations: cancelling.cancellations }),
  };
}

/**
 * Tells whether a fleet that was restored from a snapshot may lack this device's newer key. The key in the fleet
 * may then be an older one that a thief has.
 */
const mayHaveLaterKey = ({ device, reading }: Look): boolean =>
  reading.conflicts.some(({ kind }) => kind === 'passcode' || kind === 'key-history') &&
  (device.keys ?? []).some(({ status }) => status === 'active');

/**
 * Excludes this device's own recovery by contacts from the cancellation, if it is the only request and the device
 * does not save the key. After an interruption, the same codes must recover the key without another wait. Setting a
 * new passcode ends that recovery.
 */
function keepsOwnRecovery(look: Look, method: UnlockInput): Look {
  const { device, reading } = look;
  const isOnlyOwn = reading.requests.every(({ isOwn, methods }) => isOwn && !methods.includes('passcode'));
  return device.context.memory && 'contactCodes' in method && isOnlyOwn
    ? { ...look, reading: { ...reading, requests: [] } }
    : look;
}

/** Ends the alert that another device has set this passcode or code: the person knows it, so it is theirs. */
async function noteKnownMethod({ device, reading }: Look, kind: MethodKind): Promise<void> {
  const { baseline } = device.notes;
  const method = reading.methods.find((candidate) => candidate.kind === kind);
  if (baseline === undefined || method === undefined || kind === 'passkey') return;
  const changes = baseline.changes.filter(({ id }) => !id.endsWith(method.id));
  if (changes.length < baseline.changes.length) await device.note({ baseline: { ...baseline, changes } });
}

/**
 * Makes a recovered key the active one. If the fleet's own keys may be outdated, it stays pending until a
 * refresh. A typed key does not depend on them.
 */
async function adopt({ device, vault }: Look, key: string, isTyped: boolean): Promise<void> {
  const isVerified = isTyped || !vault.learned?.stale.length;
  if (device.currentKey?.key !== key) await device.note({ interrupted: [], resetHandle: undefined });
  await device.updateKeys((keys) =>
    isVerified ? activate(keys, key) : withKey(keys, key, { status: 'pending' }),
  );
}

/**
 * Recovers the key with one method. If that fails, it throws the action's result as an `Outcome`.
 */
async function recover(look: Look, method: UnlockInput): Promise<Recovery> {
  const { device, vault, signal } = look;
  if ('key' in method) return { key: parseKey(method.key) };
  if ('passcode' in method) {
    const typed = typeof method.passcode === 'string' ? method.passcode : fromUtf8(method.passcode.reveal());
    const key = look.reading.passcode?.state === 'usable' ? undefined : await openSealedKey(look, typed);
    return key === undefined ? guess(look, method.passcode) : { key };
  }
  if ('contactCodes' in method) return askContacts(look, method.contactCodes);
  const { authenticators, relyingParty } = device.context.options.passkeys ?? {};
  const got = await ('recoveryCode' in method
    ? vault.recoverWithCode(method.recoveryCode, { signal })
    : vault.recoverWithPasskey({
        ...(authenticators && { authenticators }),
        ...(relyingParty && { relyingParty: relyingParty.id }),
        signal,
      }));
  if (got.kind === 'opened') return got;
  if (got.kind === 'unfinished') return failWithCause(got, 'too few nodes answered');
  if (got.kind === 'wrong' && !got.sure) fail('no-quorum', 'too few nodes answered correctly');
  throw new Outcome(wrong('recoveryCode' in method ? 'This recovery code does' : 'This passkey does'));
}

async function guess(
  { device, vault, reading, shown, signal }: Look,
  passcode: string | Secret<Uint8Array>,
): Promise<Recovery> {
  const { state, guessRun: run } = reading.passcode ?? {};
  if (state === undefined || state === 'stand-in' || run === undefined)
    throw new Outcome(
      reading.isEmpty
        ? STATE_CHANGED
        : {
            kind: 'refused',
            reason: 'no-passcode',
            message: 'Your account has no passcode. Use another recovery method.',
          },
    );
  if (state === 'lost') throw new Outcome(RECORD_LOST);
  // Warn before the first guess after a fleet restore, which leaves few guesses and may have brought an
  // earlier passcode back.
  if (reading.passcode?.fromSnapshot && !shown?.passcode?.fromSnapshot) throw new Outcome(RESTORED);
  const got = await vault.recover(passcode, { signal });
  switch (got.kind) {
    case 'opened':
      return got;
    case 'wrong': {
      const { guessesLeft } = got;
      const before = device.notes.ownGuesses?.run === run ? device.notes.ownGuesses.left : [];
      await device.note({ ownGuesses: { run, left: [...new Set([...before, guessesLeft])] } });
      if (!got.sure)
        fail(
          'no-quorum',
          'too few nodes answered correctly, so it is not known whether the passcode is right. The same passcode is not counted twice',
        );
      const message = `Wrong passcode. ${counted(guessesLeft, 'guess is', 'guesses are')} left.`;
      throw new Outcome(
        guessesLeft === 0 ? { ...LOCKED, wasLastGuess: true } : { kind: 'wrong', guessesLeft, message },
      );
    }
    case 'waiting':
      throw new Outcome(waitUntil(device.context.clock() + got.waitMs));
    case 'unfinished':
      return failWithCause(got, 'too few nodes answered. The same passcode is not counted twice');
    case 'nothing':
      throw new Outcome(STATE_CHANGED);
    case 'last-guess':
      throw new Outcome({
        ...LOCKED,
        unsettled: { waitMs: got.waitMs, ...(got.awaits && { awaits: got.awaits }) },
      });
    default:
      throw new Outcome(LOCKED);
  }
}

/** Notes the recovery that this device has just made, so that it raises no alert here. */
async function noteOwnRecovery({ device, vault, reading }: Look): Promise<void> {
  const client = clientOf(vault);
  const { events = [] } = (await client.events(PASSCODE).catch(ignoreFleetFailure)) ?? {};
  const added = contactRecoveriesIn({ client }, events)
    .map(recoveryIdOf)
    .filter((id) => !reading.contactRecoveries.some((earlier) => earlier.id === id));
  await device.note(withRecoveries(device.notes, added));
}

async function askContacts(look: Look, codes: readonly string[]): Promise<Recovery> {
  const { device, vault, reading, signal } = look;
  const got = await vault.recoverWithContacts(codes, { signal });
  switch (got.kind) {
    case 'opened':
      await noteOwnRecovery(look);
      return got;
    case 'waiting': {
      const known = reading.requests.flatMap(({ digests }) => digests);
      const added: Id[] = (await vault.announced({ signal }))
        .filter(({ method, digest }) => method.kind === 'contacts' && !known.includes(digest))
        .map(({ digest }) => digest);
      // Treat the new request as this device's only if there is exactly one. If somebody else made one at the same
      // time, both count as a stranger's.
      if (added.length === 1) await device.note({ ownChanges: added });
      throw new Outcome(waitUntil(device.context.clock() + got.waitMs));
    }
    case 'too-few':
      throw new Outcome({
        kind: 'refused',
        reason: 'too-few-contacts',
        message: `You need the codes of ${counted(got.needed, 'contact', 'contacts')}, and have ${got.accepted}.`,
      });
    case 'cancelled':
      throw new Outcome({
        kind: 'refused',
        reason: 'cancelled',
        message: 'Your request was cancelled on a device that has your key.',
      });
    case 'unfinished':
      return failWithCause(got, 'too few nodes answered');
    case 'nothing':
      throw new Outcome(wrong('These codes do'));
  }
}
