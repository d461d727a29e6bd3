/**
 * Version 1 of the interface: arguments by position, and the one vault of the last `connect`.
 *
 * Its `params` are lists. The methods are `connect`, `generateKey`, `nextReminder` and those of `Vault`, with
 * the SDK's arguments and bytes in base64url, and `account.*` as above. `connect` takes `profile`, `policy`,
 * `fleet`, `patienceMs`, `resetStorage` and `onUnreached: true`. `secrets` gives an object, and `announced` a
 * list such as `[{"way": "contacts"}]`.
 *
 * Calls use the vault of the `connect` that was sent last. An earlier one that is still running waits for it,
 * and fails with `superseded` unless both are for the same account.
 *
 * Besides `argon2id` and `sleep`, the host answers these. When it aborts a call, it gets `abort` for that
 * call's requests, which it may ignore.
 *
 * - `http` takes `{method, url, headers, body}`. Its result is `{status, headers, body}`, with the body as
 *   text. Check the certificate, follow no redirect, and read at most 4 MiB.
 * - `getItem` takes name. Its result is the text, or null
 * - `setItem` takes name, text. Its result is null, once the text is on the disk
 * - `login` takes `{nonce, clientKey, refused}`. Its result is the access token or ID token
 * - `unreached` takes `{fleet, code, message}`. Its result is null. Only with `onUnreached`: a call goes on
 *   without this fleet, so warn the person.
 * - `show` takes a new code. Its result is null, once the person has it. Only for recovery codes and contacts.
 * - `createPasskey`, `getPasskey` takes WebAuthn's options as JSON. Its result is the credential as JSON, or
 *   null. Only for passkeys.
 */
import { fail, fromBase64url, propertiesOf, toBase64url, utf8 } from '#protocol/base';
import { nextReminder } from '../passcode/reminders.ts';
import { jsonAuthenticators } from '../passkeys/json-authenticators.ts';
import { abortable } from '../transport/abort.ts';
import type { Fetch } from '../transport/fleet-http.ts';
import { type ConnectOptions, connect } from '../vault/connect.ts';
import { generateKey, type Vault } from '../vault/vault.ts';
import { accountMethods } from './api/account.ts';
import { fieldsFromJson, toJson } from './api/convert.ts';
import type { MethodNames } from './api/vault.ts';
import { ask, host } from './host.ts';
import { OpenRequests } from './open-requests.ts';
import { argon2id, type ResponseHead, responseOf } from './platform.ts';

function fetchThrough(requests: OpenRequests): Fetch {
  return async (url, { method = 'GET', headers = {}, body, signal }) => {
    const params = [{ method, url, headers, body }];
    const { result } = await requests.ask<ResponseHead & { body?: string }>('http', params, { signal });
    return responseOf(result, utf8(result.body ?? ''));
  };
}

const ofHost: Omit<ConnectOptions, 'profile'> = {
  login: (request) => ask('login', request),
  storage: { getItem: (name) => ask('getItem', name), setItem: (name, text) => ask('setItem', name, text) },
  argon2id,
};

/** No call waits for the answer, or fails with it. */
const onUnreached: ConnectOptions['onUnreached'] = (fleet, { code, message }) =>
  void ask('unreached', { fleet, code, message }).catch(() => undefined);

const callbacks = {
  show: (code: string) => ask('show', code),
  authenticators: jsonAuthenticators({
    create: (options) => ask('createPasskey', options),
    get: (options) => ask('getPasskey', options),
  }),
};

/** How many arguments each method has before its options. */
const ARGUMENTS: Readonly<Record<Method, number>> = {
  status: 0,
  store: 2,
  rotate: 2,
  startOver: 0,
  pendingStartOver: 0,
  finishStartOver: 2,
  checkKey: 1,
  earlierKeys: 1,
  residualAccess: 1,
  move: 1,
  prepare: 0,
  recover: 1,
  checkPasscode: 2,
  addRecoveryCode: 1,
  recoverWithCode: 1,
  addPasskey: 1,
  recoverWithPasskey: 0,
  secrets: 1,
  setSecret: 3,
  contacts: 1,
  addContact: 2,
  removeContact: 2,
  recoverWithContacts: 1,
  announced: 0,
  cancel: 1,
  delete: 1,
  flush: 0,
};

type Method = MethodNames<Vault>;

let connected: Vault | undefined;
let lastConnect: Promise<Vault> | undefined;

async function connectSingle(options: unknown, signal: AbortSignal): Promise<Vault> {
  // If it fails, no call may reach the vault of whoever was logged in before.
  connected = undefined;
  // A host of an earlier release may not survive a request that it does not know.
  const { onUnreached: isWanted, ...given } = propertiesOf(options);
  const requests = new OpenRequests();
  signal.addEventListener('abort', () => requests.close());
  let awaited = connect({
    // `connect` checks it, as it does for apps in plain JavaScript.
    profile: given['profile'] as string,
    ...given,
    ...(isWanted && onUnreached ? { onUnreached } : {}),
    ...ofHost,
    primitives: host().primitives,
    fetch: fetchThrough(requests),
    signal,
  });
  lastConnect = awaited;
  const own = await awaited;
  let last: Vault | undefined = own;
  while (awaited !== lastConnect) {
    awaited = lastConnect;
    last = await abortable(() => awaited.catch(() => undefined), signal);
  }
  // After a success, the app would store this person's key in the other's account.
  if (last?.account.id !== own.account.id)
    fail('superseded', 'a later connect has taken the place of this one');
  connected = last;
  return last;
}

const connectedVault = (): Vault => connected ?? fail('configuration', 'call connect first');

async function callAccount(name: string, params: readonly unknown[], signal: AbortSignal): Promise<unknown> {
  const [, method] =
    Object.entries(accountMethods).find(([short]) => name === `account.${short}`) ??
    fail('malformed', `there is no method "${name}"`);
  const named = Object.fromEntries(Object.keys(method.params).map((param, at) => [param, params[at]]));
  const args = fieldsFromJson(method.params, named, name, (id, value) => ask('callback', id, value));
  return toJson(method.result, await method.run({ vault: connectedVault() }, { ...args, signal }));
}

export async function callSingleVault(
  method: string,
  params: readonly unknown[],
  signal: AbortSignal,
): Promise<unknown> {
  if (method === 'generateKey') return generateKey();
  if (method === 'nextReminder') return nextReminder(...(params as Parameters<typeof nextReminder>));
  if (method === 'connect') return { safetyNumber: (await connectSingle(params[0], signal)).safetyNumber };
  if (!Object.keys(ARGUMENTS).includes(method)) return callAccount(method, params, signal);
  const vault = connectedVault();
  const count = ARGUMENTS[method as Method];
  const given = Array.from({ length: count }, (_, i) => params[i]);
  if (method === 'setSecret' && typeof given[2] === 'string') given[2] = fromBase64url(given[2]);
  const all = [...given, { ...propertiesOf(params[count]), ...callbacks, signal }];
  return asJson(await Reflect.apply(vault[method as Method], vault, all));
}

function asJson(result: unknown): unknown {
  if (result instanceof Map)
    return Object.fromEntries([...result].map(([name, bytes]) => [name, toBase64url(bytes)]));
  if (Array.isArray(result)) return result.map((item) => (item.method ? { way: item.method.kind } : item));
  if (typeof result !== 'object') return result ?? null;
  // Drop the members for the low-level client, which a host cannot reach.
  const { opened: _, registration: __, refusals: ___, ...rest } = propertiesOf(result);
  return rest;
}
