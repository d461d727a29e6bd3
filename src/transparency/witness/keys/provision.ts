/**
 * Makes a witness's keys in a child process that can be killed, so that a hung HSM ends a command with an error.
 */
import type { KeySpec } from '#hsm/config';
import { RemoteToken } from '#hsm/provisioning';
import type { TokenConfig } from '#hsm/token';
import { fromBase64url } from '#protocol/base';

/** Logs in to the token while `work` runs. @throws `token-unavailable`, `pin-refused`, `configuration` */
export async function withToken<T>(
  { module, label, serial, initString, profile, pin }: TokenConfig,
  work: (token: RemoteToken) => Promise<T>,
): Promise<T> {
  const slot = { module, label, serial, initString, ...(profile !== undefined && { profile }) };
  using token = new RemoteToken(slot, { pin: async () => ({ pin: pin.reveal() }) });
  return await work(token);
}

/**
 * Makes the key if it is missing, and never replaces one.
 * @returns its public half, if it has one
 * @throws `token-unsuitable` if the key was not made inside the token
 */
export async function obtainKey(token: RemoteToken, spec: KeySpec): Promise<Uint8Array | undefined> {
  if ((await token.readKey(spec)) === undefined) await token.createKey(spec);
  const publicKey = (await token.readKey(spec))?.['publicKey'];
  return typeof publicKey === 'string' ? fromBase64url(publicKey) : undefined;
}
