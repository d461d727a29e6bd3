/** `connect` with the defaults of Node. */
import { readFile } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { rootCertificates } from 'node:tls';
import { asConfiguration, propertiesOf, refuseUnreadable } from '#protocol/base';
import { fetchUnder } from '../../vault/authority.ts';
import { type ConnectOptions, connectOn } from '../../vault/connect.ts';
import { storesIn } from '../../vault/device-state/stores.ts';
import { membersOf } from '../../vault/fleet-keys/profile.ts';
import type { Vault } from '../../vault/vault.ts';
import { nativeArgon2id } from './argon2id.ts';
import { defaultFetch, fetchWith } from './fetch.ts';
import { defaultFolder, fileStorage } from './files.ts';

/**
 * Connects with Node's defaults. On Node, `@holdfast/client` exports this function as `connect`. It honours the
 * proxy environment variables, and keeps its state in `holdfast-client` in the user's application state folder. It
 * also accepts the CLI's profile, or the path of that file, and reads the files that the profile names.
 * @param options the profile and the login
 * @returns the vault; keep it while this person is logged in
 * @throws as `connect` of `@holdfast/client`
 * @example
 * const vault = await connect({ profile: 'profile.json', login: () => login() });
 */
export async function connect(options: ConnectOptions): Promise<Vault> {
  const { profile, own } = await readProfile(options.profile);
  const stores = storesIn(fileStorage(defaultFolder()), options.resetStorage);
  // Trust the public CAs too: the token exchange may have a certificate from one, even if the nodes do not.
  const plain = own.some(Boolean) ? fetchWith([...own, ...rootCertificates].join('\n')).fetch : defaultFetch;
  const fetch = 'ca' in profile ? fetchUnder(profile, plain, (ca) => fetchWith(ca).fetch) : plain;
  return connectOn(
    { stores, argon2id: nativeArgon2id },
    { ...options, fetch: options.fetch ?? fetch, profile },
  );
}

/**
 * Reads a profile in Node.
 * @returns the profile with the contents of the files that it names, and its private CA certificates
 */
export async function readProfile(
  given: ConnectOptions['profile'],
): Promise<{ readonly profile: object; readonly own: readonly (string | undefined)[] }> {
  const path = typeof given === 'string' && !given.includes('{') ? given : undefined;
  const members = membersOf(path === undefined ? given : await readText(path));
  const { entryFile, rootFile, caFile, accounts } = members;
  const [entry, root, ...own] = await Promise.all(
    [entryFile, rootFile, caFile, propertiesOf(accounts)['caFile']].map((name) =>
      typeof name === 'string' ? readText(resolve(dirname(path ?? '.'), name)) : undefined,
    ),
  );
  return { profile: { entry, root, ...members }, own };
}

async function readText(file: string): Promise<string> {
  const name = `profile: ${file}`;
  const bytes = await readFile(file).catch((error: unknown) => refuseUnreadable(name, error));
  // Load the decoder only now, because most apps pass their profile as an object.
  const { decodeText } = await import('#protocol/text');
  return asConfiguration(() => decodeText(bytes, name));
}
