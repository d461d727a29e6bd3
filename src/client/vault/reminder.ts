/** Checks a passcode for a reminder, without a guess. `Vault` documents this call. */
import { HoldfastError, requireRecord } from '#protocol/base';
import { isInputOf } from '#protocol/client';
import { PASSCODE, parseRegistration, type Registration } from '#protocol/registration';
import { type Account, type BackupKey, keeps, refuseKey } from './account.ts';
import { settle } from './changes/interrupted.ts';
import type { Connection } from './connection.ts';
import { loadKept } from './device-state/kept-registration.ts';
import { inputFor } from './guesses.ts';
import type { CallOptions } from './results.ts';
import { abortable } from './transport/abort.ts';
import { ignoreFleetFailure } from './transport/fleet-failure.ts';

/** How long a reminder waits for the fleet, before it uses the registration that this device saw last. */
const REMINDER_PATIENCE_MS = 5000;

/**
 * Reads the passcode for a reminder, because another device may have changed it.
 * @returns undefined if the fleet does not answer in time
 */
async function readForReminder(
  connection: Connection,
  { signal }: CallOptions,
): Promise<{ readonly registration: Registration | undefined } | undefined> {
  const limit = new AbortController();
  const timer = setTimeout(() => limit.abort(), REMINDER_PATIENCE_MS);
  const read = async (account: Account) => {
    if (await account.client.hasUnfinished(PASSCODE)) await settle(account, PASSCODE);
    const { registration } = requireRecord(await account.client.status(PASSCODE));
    return { registration };
  };
  try {
    return await abortable(() => connection.inTurn({ signal: limit.signal }, read), signal);
  } catch (error) {
    const isTimeout = limit.signal.aborted && !signal?.aborted;
    // Treat an error that is not a `HoldfastError` like a timeout, because the app's login may fail too while
    // the device is offline.
    return isTimeout || !(error instanceof HoldfastError) ? undefined : ignoreFleetFailure(error);
  } finally {
    clearTimeout(timer);
    limit.abort();
  }
}

export async function checkPasscode(
  connection: Connection,
  passcode: string,
  key: BackupKey,
  options: CallOptions,
): Promise<boolean> {
  const read = await readForReminder(connection, options);
  return connection.inTurnHere(options, async (account) => {
    const registration = read ? read.registration : await knownRegistration(account, key);
    if (registration === undefined || !keeps(registration, key)) return refuseKey();
    const input = await inputFor(registration, passcode);
    return input !== undefined && isInputOf(registration, key, input, account.tools);
  });
}

/**
 * Returns the passcode's registration as this device last saw it. It asks the fleet only if the device has
 * none for this key.
 */
async function knownRegistration(account: Account, key: BackupKey): Promise<Registration | undefined> {
  const { client } = account;
  if (await client.hasUnfinished(PASSCODE)) await settle(account, PASSCODE);
  const kept = await keptPasscode(account);
  return keeps(kept, key) ? kept : client.registration(PASSCODE);
}

async function keptPasscode({ client, pendingStore, fleet }: Account): Promise<Registration | undefined> {
  const kept = await loadKept(pendingStore, client.slot(PASSCODE));
  return kept && parseRegistration(kept.registration, fleet);
}
