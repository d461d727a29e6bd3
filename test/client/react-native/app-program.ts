/** An app of React Native that makes every call of the vault. It runs inside Hermes (hermes.ts). */

import { PASSCODE } from '#protocol/registration';
import {
  type Argon2id,
  connect,
  generateKey,
  type HoldfastError,
  jsonAuthenticators,
  type LoginRequest,
  type Vault,
} from '../../../src/client/index.ts';
import { clientOf } from '../../../src/client/vault/internals.ts';
import { generateClientKey } from '../../../src/client/vault/login/client-key.ts';
import { native } from './globals.ts';

const argon2id: Argon2id = async (password, salt, parameters) =>
  Uint8Array.from(await native<number[]>('argon2id', [...password], [...salt], parameters));
const login = ({ clientKey }: LoginRequest) => native<string>('login', clientKey);
const authenticators = jsonAuthenticators({
  create: (options) => native('create', options),
  get: (options) => native('get', options),
});

function storage() {
  const texts = new Map<string, string>();
  return {
    getItem: async (name: string) => texts.get(name) ?? null,
    setItem: async (name: string, text: string) => texts.set(name, text),
  };
}

async function byOtherWays(vault: Vault, key: string) {
  const byCode = await vault.recoverWithCode(await vault.addRecoveryCode(key));
  const user = { name: 'alice', displayName: 'Alice' };
  const relyingParty = { id: 'vault.example', name: 'Vault' };
  await vault.addPasskey(key, { name: 'phone', relyingParty, user, authenticators });
  return [byCode, await vault.recoverWithPasskey({ authenticators })];
}

async function main() {
  const profile = await native<string>('profile');
  const refusalOf = (options: object) =>
    connect({ profile, login, ...options }).catch(({ message }: HoldfastError) => message);
  const unfit = [await refusalOf({ argon2id }), await refusalOf({ storage: storage() })];
  // On a busy machine, Hermes computes for longer than a client waits by default.
  const vault = await connect({ profile, login, argon2id, storage: storage(), patienceMs: 600_000 });
  const key = generateKey();
  await vault.store('Ｔea for 7 gnus, süß', key);
  const wrong = await vault.recover('271829');
  await vault.prepare();
  const got = await vault.recover('\u200eTea for ٧ gnus, su\u0308ß ', { confirmLater: true });
  const status = (await vault.flush()) && (await vault.status());
  const others = (await native('isLong')) ? await byOtherWays(vault, key) : [];
  const { events } = await clientOf(vault).events(PASSCODE);
  return {
    unfit,
    wrong,
    status,
    opened: [got, ...others].map((one) => one.kind === 'opened' && one.key === key),
    events: events.map(({ kind }) => kind),
    clientKey: (await generateClientKey()).publicKey.length,
  };
}

void main().then(
  (result) => native('end', result),
  (error: Error) => native('end', { error: `${error.stack}` }),
);
