/** The calls of a `Vault` with arguments and results in JSON. Bytes are base64url. */
import { fail, fromBase64url, toBase64url } from '#protocol/base';
import { abortable } from '../abort.ts';
import type { Fetch, FetchResponse } from '../fleet-http.ts';
import { type ConnectOptions, connect } from '../front/connect.ts';
import { nextReminder } from '../front/reminders.ts';
import type { CallOptions } from '../front/results.ts';
import { generateKey, type Vault } from '../front/vault.ts';
import { jsonAuthenticators } from '../json-authenticators.ts';
import { ask } from './host.ts';

interface HttpReply {
  readonly status: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body: string;
}

const fetch: Fetch = async (url, { method = 'GET', headers = {}, body, signal }) => {
  const asked = () => ask<HttpReply>('http', { method, url, headers, body });
  const { status, headers: got = {}, body: text } = await abortable(asked, signal ?? undefined);
  const named = Object.entries(got).map(([name, value]) => [name.toLowerCase(), value]);
  // Without streams, the SDK reads `text`.
  return {
    ok: status >= 200 && status < 300,
    status,
    headers: named,
    text: async () => text,
  } as unknown as FetchResponse;
};

const ofHost: Omit<ConnectOptions, 'profile'> = {
  fetch,
  login: (request) => ask('login', request),
  storage: { getItem: (name) => ask('getItem', name), setItem: (name, text) => ask('setItem', name, text) },
  argon2id: async (password, salt, { memoryKiB, passes, parallelism }) => {
    const request = {
      password: toBase64url(password),
      salt: toBase64url(salt),
      memoryKiB,
      passes,
      parallelism,
    };
    return fromBase64url(await ask('argon2id', request));
  },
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

type Method = { [Name in keyof Vault]-?: Vault[Name] extends CallableFunction ? Name : never }[keyof Vault];

let connected: Vault | undefined;

export async function perform(
  method: string,
  params: readonly unknown[],
  options: CallOptions,
): Promise<unknown> {
  if (method === 'generateKey') return generateKey();
  if (method === 'nextReminder') return nextReminder(...(params as Parameters<typeof nextReminder>));
  if (method === 'connect') {
    // If it fails, no call may reach the vault of whoever was logged in before.
    connected = undefined;
    // A host of an earlier release may not survive a request that it does not know.
    const { onUnreached: isWanted, ...given } = Object(params[0]);
    connected = await connect({
      ...given,
      ...(isWanted && { onUnreached }),
      ...ofHost,
      ...(options as object),
    });
    return { safetyNumber: connected.safetyNumber };
  }
  if (!Object.keys(ARGUMENTS).includes(method)) fail('malformed', `there is no method "${method}"`);
  const vault = connected ?? fail('configuration', 'call connect first');
  const count = ARGUMENTS[method as Method];
  const given = Array.from({ length: count }, (_, i) => params[i]);
  if (method === 'setSecret' && typeof given[2] === 'string') given[2] = fromBase64url(given[2]);
  const all = [...given, { ...Object(params[count]), ...callbacks, ...options }];
  return asJson(await Reflect.apply(vault[method as Method], vault, all));
}

function asJson(result: unknown): unknown {
  if (result instanceof Map)
    return Object.fromEntries([...result].map(([name, bytes]) => [name, toBase64url(bytes)]));
  if (Array.isArray(result)) return result.map((item) => (item.way ? { way: item.way.kind } : item));
  if (typeof result !== 'object') return result ?? null;
  // These are for the low-level client, which a host cannot reach.
  const { opened: _, registration: __, refusals: ___, ...rest } = Object(result);
  return rest;
}
