/** Recovers the key with one recovery method, and says what a failure means for the person. */
import { fail, fromUtf8, type Id, type Secret } from '#protocol/base';
import type { Recovered, RecoveredByPasskey } from '#protocol/client';
import { failWithCause } from '#protocol/client';
import { PASSCODE } from '#protocol/registration';
import { clientOf } from '../../vault/internals.ts';
import type { Authenticators } from '../../vault/passkeys/webauthn.ts';
import { contactRecoveriesIn, recoveryIdOf } from '../../vault/reading/method-reading.ts';
import type { WithKey } from '../../vault/results.ts';
import { ignoreFleetFailure } from '../../vault/transport/fleet-failure.ts';
import type { FleetContext } from '../context.ts';
import type { Device } from '../device/device.ts';
import { withRecoveries } from '../device/observe.ts';
import type { UnlockInput } from '../options.ts';
import { type ActionResult, EarlyResult, STATE_CHANGED, waitUntil } from '../results.ts';
import { counted } from '../state/messages.ts';
import { openSealedKey } from './check-passcode.ts';
import { parseKey } from './typed-key.ts';

const LOCKED: ActionResult & { kind: 'locked' } = {
  kind: 'locked',
  message: 'Your passcode is locked. Use another recovery method, or request a reset.',
};

const RECORD_LOST: ActionResult = {
  kind: 'locked',
  message:
    'The service has lost the record of your passcode. Use another recovery method, or request a reset.',
};

const RESTORED: ActionResult = {
  kind: 'state-changed',
  message: 'The service was restored, so an earlier passcode may apply. Nothing was tried yet.',
};

const NO_PASSCODE: ActionResult = {
  kind: 'refused',
  reason: 'no-passcode',
  message: 'Your account has no passcode. Use another recovery method.',
};

function endAsWrong(message: string): never {
  throw new EarlyResult({ kind: 'wrong', message });
}

/** A key, and the number of nodes that gave false answers while it was recovered. */
export interface RecoveredKey {
  readonly key: string;
  readonly liars?: readonly unknown[];
}

/**
 * @param authenticators asked for a passkey, in place of the app's
 * @throws the action's result as an `EarlyResult`, unless the method opens a key
 */
export async function recoverKey(
  context: FleetContext,
  method: UnlockInput,
  authenticators?: Authenticators,
): Promise<RecoveredKey> {
  if ('key' in method) return { key: parseKey(method.key) };
  if ('passcode' in method) return recoverWithPasscode(context, method.passcode);
  if ('contactCodes' in method) return askContacts(context, method.contactCodes);
  if ('recoveryCode' in method) {
    const got = await context.vault.recoverWithCode(method.recoveryCode, { signal: context.signal });
    return requireOpened(got, 'This recovery code does not open your backups.');
  }
  return requireOpened(await askPasskey(context, authenticators), 'This passkey does not open your backups.');
}

function askPasskey(
  { device, vault, signal }: FleetContext,
  given: Authenticators | undefined,
): Promise<WithKey<RecoveredByPasskey>> {
  const { passkeys } = device.session.options;
  const authenticators = given ?? passkeys?.authenticators;
  const relyingParty = passkeys?.relyingParty;
  return vault.recoverWithPasskey({
    ...(authenticators && { authenticators }),
    ...(relyingParty && { relyingParty: relyingParty.id }),
    signal,
  });
}

function requireOpened(got: WithKey<Recovered | RecoveredByPasskey>, messageIfWrong: string): RecoveredKey {
  if (got.kind === 'opened') return got;
  if (got.kind === 'unfinished') return failWithCause(got, 'too few nodes answered');
  if (got.kind === 'wrong' && !got.sure) fail('no-quorum', 'too few nodes answered correctly');
  return endAsWrong(messageIfWrong);
}

/** Guesses the passcode. If that cannot work, it first tries the copy that an interrupted rotation has saved. */
async function recoverWithPasscode(
  context: FleetContext,
  passcode: string | Secret<Uint8Array>,
): Promise<RecoveredKey> {
  const typed = typeof passcode === 'string' ? passcode : fromUtf8(passcode.reveal());
  if (context.reading.passcode?.state !== 'usable') {
    const key = await openSealedKey(context, typed);
    if (key !== undefined) return { key };
  }
  return guess(context, passcode);
}

/**
 * Checks that the account has a passcode that is worth a guess.
 * @returns the id of its present run of guesses
 */
function requireGuessable({ reading, shown }: FleetContext): string {
  const { state, guessRun, fromSnapshot } = reading.passcode ?? {};
  if (state === undefined || state === 'stand-in' || guessRun === undefined)
    throw new EarlyResult(reading.isEmpty ? STATE_CHANGED : NO_PASSCODE);
  if (state === 'lost') throw new EarlyResult(RECORD_LOST);
  // Warn before the first guess after a fleet restore, which leaves few guesses and may have brought an
  // earlier passcode back.
  if (fromSnapshot && !shown?.passcode?.fromSnapshot) throw new EarlyResult(RESTORED);
  return guessRun;
}

async function guess(context: FleetContext, passcode: string | Secret<Uint8Array>): Promise<RecoveredKey> {
  const { device, vault, signal } = context;
  const guessRun = requireGuessable(context);
  const got = await vault.recover(passcode, { signal });
  switch (got.kind) {
    case 'opened':
      return got;
    case 'wrong':
      await noteOwnGuess(device, guessRun, got.guessesLeft);
      if (!got.sure)
        fail(
          'no-quorum',
          'too few nodes answered correctly, so it is not known whether the passcode is right. The same passcode is not counted twice',
        );
      throw new EarlyResult(describeWrongGuess(got.guessesLeft));
    case 'waiting':
      throw new EarlyResult(waitUntil(device.session.clock() + got.waitMs));
    case 'unfinished':
      return failWithCause(got, 'too few nodes answered. The same passcode is not counted twice');
    case 'nothing':
      throw new EarlyResult(STATE_CHANGED);
    case 'last-guess': {
      const unsettled = { waitMs: got.waitMs, ...(got.awaits && { awaits: got.awaits }) };
      throw new EarlyResult({ ...LOCKED, unsettled });
    }
    default:
      throw new EarlyResult(LOCKED);
  }
}

/** Notes a wrong guess as this device's, so that it raises no alert here. */
function noteOwnGuess(device: Device, run: string, guessesLeft: number): Promise<void> {
  const { ownGuesses } = device.notes;
  const earlier = ownGuesses?.run === run ? ownGuesses.left : [];
  return device.note({ ownGuesses: { run, left: [...new Set([...earlier, guessesLeft])] } });
}

function describeWrongGuess(guessesLeft: number): ActionResult {
  if (guessesLeft === 0) return { ...LOCKED, wasLastGuess: true };
  const message = `Wrong passcode. ${counted(guessesLeft, 'guess is', 'guesses are')} left.`;
  return { kind: 'wrong', guessesLeft, message };
}

/** Notes the recovery that this device has just made, so that it raises no alert here. */
async function noteOwnRecovery({ device, vault, reading }: FleetContext): Promise<void> {
  const client = clientOf(vault);
  const { events = [] } = (await client.events(PASSCODE).catch(ignoreFleetFailure)) ?? {};
  const added = contactRecoveriesIn({ client }, events)
    .map(recoveryIdOf)
    .filter((id) => !reading.contactRecoveries.some((earlier) => earlier.id === id));
  await device.note(withRecoveries(device.notes, added));
}

/** Notes the request for help that this device has just made, so that it raises no urgent alert here. */
async function noteOwnRequest({ device, vault, reading, signal }: FleetContext): Promise<void> {
  const known = reading.requests.flatMap(({ digests }) => digests);
  const added: Id[] = (await vault.announced({ signal }))
    .filter(({ method, digest }) => method.kind === 'contacts' && !known.includes(digest))
    .map(({ digest }) => digest);
  // Treat the new request as this device's only if there is exactly one. If somebody else made one at the same
  // time, both count as a stranger's.
  if (added.length === 1) await device.note({ ownChanges: added });
}

async function askContacts(context: FleetContext, codes: readonly string[]): Promise<RecoveredKey> {
  const { device, vault, signal } = context;
  const got = await vault.recoverWithContacts(codes, { signal });
  switch (got.kind) {
    case 'opened':
      await noteOwnRecovery(context);
      return got;
    case 'waiting':
      await noteOwnRequest(context);
      throw new EarlyResult(waitUntil(device.session.clock() + got.waitMs));
    case 'too-few':
      throw new EarlyResult({
        kind: 'refused',
        reason: 'too-few-contacts',
        acceptedCodes: got.accepted,
        message: `You need the codes of ${counted(got.needed, 'contact', 'contacts')}, and have ${got.accepted}.`,
      });
    case 'cancelled':
      throw new EarlyResult({
        kind: 'refused',
        reason: 'cancelled',
        message: 'Your request was cancelled on a device that has your key.',
      });
    case 'unfinished':
      return failWithCause(got, 'too few nodes answered');
    case 'nothing':
      return endAsWrong('These codes do not open your backups.');
  }
}
