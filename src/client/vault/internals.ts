/** The calls on a vault that only the SDK and the CLI make. */
import { type Key, secretOf } from './account.ts';
import { type Connection, changes } from './connection.ts';
import type { PasskeyClient } from './passkeys/passkey-client.ts';
import type { RecoveryCalls } from './recovery-calls.ts';
import type { CallOptions } from './results.ts';

const clients = new WeakMap<RecoveryCalls, PasskeyClient>();
const connections = new WeakMap<RecoveryCalls, Connection>();

export function keepInternals(vault: RecoveryCalls, client: PasskeyClient, connection: Connection): void {
  clients.set(vault, client);
  connections.set(vault, connection);
}

/**
 * Returns the low-level client of a vault. It is no member of `Vault`, because with it an app could spend guesses and
 * overwrite keys without any guard.
 */
export function clientOf(vault: RecoveryCalls): PasskeyClient {
  return clients.get(vault) as PasskeyClient;
}

/** Adds keys that were replaced without a fleet to the account's key history. */
export function keepEarlierKeys(
  vault: RecoveryCalls,
  key: Key,
  earlier: readonly Key[],
  options: CallOptions,
): Promise<void> {
  return (connections.get(vault) as Connection).inTurn(options, async (account) =>
    (await changes()).keepEarlierKeys(
      account,
      secretOf(key),
      earlier.map((one) => secretOf(one)),
    ),
  );
}

/** Makes this device forget the reset that it has requested. It sends no request. */
export function forgetStartOver(vault: RecoveryCalls, options: CallOptions): Promise<void> {
  const connection = connections.get(vault) as Connection;
  return connection.inTurnHere(options, async (account) => (await changes()).saveReset(account, undefined));
}
