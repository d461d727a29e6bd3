/**
 * Decides from the account's state whether this device may make a backup, and lists what endangers its key. Backups run
 * unattended, so this is where the owner hears of it.
 */
import type { AccountReading } from '#client';
import { type Code, DAY_MS, fromBase64url, HoldfastError, Secret, systemClock } from '#protocol/base';
import type { Deposit } from '../../format/header.ts';
import { recordKeyOfOwner } from '../../format/record.ts';
import { type Alert, alertsOf, describeAlert, isContactRequest } from '../account/alerts.ts';
import { isOwnersDevice } from '../account/methods.ts';
import { recipientsIn, recordKeyIn, usedKey } from '../account/recipient.ts';
import { isTolerable } from '../account/results.ts';
import { readState, type Session } from '../account/session.ts';
import { lostVeto, warnOfOwnerKey } from '../account/veto.ts';
import { describeSeconds } from '../format.ts';
import { checkV1Key } from '../v1/key-check.ts';
import type { BackupKeys, KeyCheck } from './keys.ts';
import type { RecordKeys } from './list.ts';

/** A laptop may be offline for a holiday. After this long, nobody knows whether its key still exists. */
const UNCONFIRMED_MS = 30 * DAY_MS;
/** Failures that do not go away by themselves. */
const LASTING: readonly Code[] = ['pass-refused', 'wrong-fleet', 'configuration'];

/** The alerts that explain why a device makes no backups, each with its error code. The first one counts. */
const REFUSALS: readonly (readonly [Alert['kind'], Code])[] = [
  ['key-replaced', 'superseded'],
  ['key-deleted', 'not-found'],
  ['unfinished-rotation', 'superseded'],
  ['outdated-fleet-keys', 'untrusted-bundle'],
  ['passcode-locked', 'locked'],
  ['no-recovery-method', 'locked'],
  ['fleet-restored', 'superseded'],
];

/** Asks the fleet about this device's key. If no fleet answers, it goes by the last answer. */
export async function checkKey(session: Session): Promise<KeyCheck> {
  const { account, log } = session;
  const inV1Fleet = await checkV1Key(session, keyInProfile(session));
  if (inV1Fleet !== undefined) return inV1Fleet;
  const failure = await readState(session).then(
    () => undefined,
    (error: unknown) => (isTolerable(error) ? error : Promise.reject(error)),
  );
  const [reading, alerts] = [await account.lastReading(), await alertsOf(session)];
  const key =
    (await preparedKey(session)) ??
    (alerts.some(isKeyLost) ? undefined : await migratedKey(session, reading));
  if (key === undefined) return refuse(session, alerts, failure);
  await warnOfOwnerKey(session);
  const risks = await knownRisks(session);
  if (failure === undefined) return { key, risks };
  const unasked = `could not ask the fleet whether it still keeps your backup key: ${failure.message}`;
  const isLasting = LASTING.includes(failure.code);
  if (!isLasting) log(unasked);
  const last = reading ? { atMs: reading.readAtMs, risks } : await session.home.oldKeyCheck();
  return { key, risks: [...(isLasting ? [unasked] : []), ...(last ? risksSince(last) : [])] };
}

/** Asks the fleet, and lists what endangers the key or stops backups. It is for commands that make no backup. */
export async function findRisks(session: Session): Promise<readonly string[]> {
  const { refusal, risks } = await checkKey(session);
  return refusal === undefined ? risks : [refusal.message, ...risks];
}

/** Lists the risks that the last reading shows. It sends no request. */
export async function knownRisks(session: Session): Promise<readonly string[]> {
  const ofAccount = risksIn(await alertsOf(session), await session.account.lastReading());
  return [...ofAccount, ...(await lostVeto(session))];
}

/** Tells whether the alert is about a rotation that must still replace the key in use. */
const isKeyLost = (alert: Alert): boolean =>
  alert.kind === 'unfinished-rotation' && alert.needsNewKey && !alert.isLeftover;

async function preparedKey({ account }: Session): Promise<BackupKeys | undefined> {
  const { ownerKey, place } = await account.prepareBackup({ skipRefresh: true });
  const { recipient, x25519 } = recipientsIn(ownerKey) ?? {};
  if (ownerKey === undefined || place === undefined || recipient === undefined) return undefined;
  return { header: { ...place, recipient, ...(x25519 && { x25519 }) }, recordKey: recordKeyIn(ownerKey) };
}

function keyInProfile({ profile: { backup, owner } }: Session): BackupKeys | undefined {
  const recordKey = owner === undefined ? undefined : recordKeyOfOwner(new Secret(fromBase64url(owner)));
  return backup && { header: backup, recordKey };
}

/** Returns the keys that read the records of this account's backups. It sends no request. */
export async function recordKeysOf(session: Session): Promise<RecordKeys> {
  const used = await usedKey(session.account);
  const own = used ? recordKeyIn(used) : keyInProfile(session)?.recordKey;
  const others = (await session.account.ownerKeys()).filter(({ owner }) => owner !== used?.owner);
  return { current: own ? [own] : [], earlier: others.map(recordKeyIn) };
}

/**
 * Returns the key that an earlier release has saved, as long as the account's state cannot tell whether it is
 * current.
 */
async function migratedKey(
  session: Session,
  reading: AccountReading | undefined,
): Promise<BackupKeys | undefined> {
  const used = await usedKey(session.account);
  // Without its owner key, a key counts as the account's unless that was rotated.
  if (used === undefined)
    return !reading || (reading.methods.length > 0 && reading.rotation === 'none')
      ? keyInProfile(session)
      : undefined;
  const { records, ...header } = recipientsIn(used) ?? {};
  if (reading !== undefined || used.status !== 'active' || used.isExposed || !('fleet' in header))
    return undefined;
  return { header: header as Deposit, recordKey: recordKeyIn(used) };
}

const NEEDS_ADOPTING =
  'this device cannot tell that the account still has its key. Run: holdfast key --adopt';

/** Says why there is no key for a backup. The risks are the other urgent alerts. */
async function refuse(
  { account, profile }: Session,
  alerts: readonly Alert[],
  failure: HoldfastError | undefined,
): Promise<KeyCheck> {
  const hasKey =
    isOwnersDevice(account.state) || (await usedKey(account)) !== undefined || profile.backup !== undefined;
  const urgentBeside = (cause?: Alert) =>
    alerts.filter((alert) => isUrgentRisk(alert) && alert !== cause).map(describeAlert);
  if (!hasKey) return { refusal: failure, risks: urgentBeside() };
  const stops = (alert: Alert): boolean => alert.kind !== 'unfinished-rotation' || isKeyLost(alert);
  for (const [kind, code] of REFUSALS) {
    const cause = alerts.find((alert) => alert.kind === kind && stops(alert));
    if (cause !== undefined)
      return { refusal: new HoldfastError(code, describeAlert(cause)), risks: urgentBeside(cause) };
  }
  return { refusal: failure ?? new HoldfastError('superseded', NEEDS_ADOPTING), risks: urgentBeside() };
}

/** A reminder can be urgent too, but no scheduled job fails for it. */
const isUrgentRisk = ({ isUrgent, kind }: Alert): boolean => isUrgent && kind !== 'passcode-reminder';

/** Lists the urgent alerts, and what else will lose the key. This device's own reset ends the key of this backup too. */
function risksIn(alerts: readonly Alert[], reading: AccountReading | undefined): readonly string[] {
  const isRisk = (alert: Alert): boolean =>
    isUrgentRisk(alert) ||
    alert.kind === 'fleet-retiring' ||
    (alert.kind === 'pending-change' && !isContactRequest(alert));
  const risks = alerts.filter(isRisk).map(describeAlert);
  const { state, guessesLeft = 0, isLow } = reading?.passcode ?? {};
  // A few typing errors are normal, and must not make every scheduled backup fail.
  if (state !== 'usable' || !isLow) return risks;
  return [
    ...risks,
    `only ${guessesLeft} wrong ${guessesLeft === 1 ? 'guess is' : 'guesses are'} left until your passcode locks. The right passcode resets the count: holdfast check TARGET`,
  ];
}

function risksSince({
  atMs,
  risks,
}: {
  readonly atMs: number;
  readonly risks: readonly string[];
}): readonly string[] {
  const sinceMs = systemClock() - atMs;
  const since = describeSeconds(Math.max(0, sinceMs) / 1000);
  const lastRisks = risks.map((risk) => `when the fleet last answered, ${since} ago: ${risk}`);
  if (sinceMs < UNCONFIRMED_MS) return lastRisks;
  return [...lastRisks, `no fleet has confirmed for ${since} that it keeps your key: run holdfast status`];
}
