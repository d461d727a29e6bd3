/** Records every call of the release's embedded script, and the storage of a host that lost its connection. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import type { Fetch } from '../../../src/client/index.ts';
import { type Call, converse, SHOWN_CODE, shapeOf } from '../embedded/conversation.ts';
import { deviceCallbacks, EmbeddedHost, scriptOf } from '../embedded/host.ts';
import { RELYING_PARTY } from '../embedded/passkeys.ts';
import { loginAt } from '../login.ts';
import { keyOf, PASSCODES, SEED, WRONG_PASSCODE } from '../stored-secrets.ts';
import { RELEASE, readProfile, sdk, writeJson } from './release-sdk.ts';

const script = await scriptOf(RELEASE);
const { tenant, urls, rootFile, caFile, accounts } = readProfile();
const web = sdk.fetchWith(readFileSync(caFile, 'utf8'));
const profile = { tenant, urls, root: readFileSync(rootFile, 'utf8'), allowSimulated: true };
const options = { profile, patienceMs: 120_000 };
const key = keyOf('native');
const newKey = keyOf('native', 1);
const seed = Buffer.from(SEED).toString('base64url');

const call = (method: string, ...params: unknown[]): Call => ({ method, params });
const CALLS: readonly Call[] = [
  call('status'),
  call('noSuchMethod'),
  call('generateKey'),
  call('nextReminder', 0),
  call('connect', {
    ...options,
    policy: { guesses: 7 },
    fleet: 'active',
    resetStorage: true,
    onUnreached: true,
  }),
  call('status'),
  call('store', '123456', key),
  call('store', PASSCODES.first, key, { about: ['Nat'] }),
  call('prepare'),
  call('recover', WRONG_PASSCODE),
  call('status'),
  { ...call('status'), isAborted: true },
  call('recover', PASSCODES.first),
  call('checkPasscode', PASSCODES.first, key),
  call('setSecret', key, 'clé', 'AQ'),
  call('setSecret', key, 'clé', seed),
  call('setSecret', key, 'clé', seed, { replace: true }),
  call('addRecoveryCode', key),
  call('recoverWithCode', SHOWN_CODE),
  call('addPasskey', key, {
    name: 'phone',
    relyingParty: RELYING_PARTY,
    user: { name: 'nat', displayName: 'Nat' },
  }),
  call('recoverWithPasskey', { relyingParty: RELYING_PARTY.id }),
  call('addContact', key, 'Zoë', { needed: 1, waitSeconds: 3600 }),
  call('contacts', key),
  call('recoverWithContacts', [SHOWN_CODE]),
  call('announced'),
  call('cancel', key),
  call('removeContact', key, 'Zoë'),
  call('rotate', key, PASSCODES.second, { newKey }),
  call('checkKey', key),
  call('earlierKeys', newKey),
  call('residualAccess', newKey),
  call('secrets', newKey),
  call('setSecret', newKey, 'clé', null),
  call('move', newKey),
  call('flush'),
  call('delete', newKey),
  call('checkKey', newKey),
];

async function recordCalls(): Promise<void> {
  const callbacks = { ...deviceCallbacks(web.fetch, {}), login: loginAt(accounts, 'recorded') };
  const { exchanges, requests } = await converse(script, CALLS, callbacks);
  const oneOfEachShape = new Map(
    requests.map((request) => [shapeOf(request, request.method).join(), request]),
  );
  writeJson('embedded-calls.json', { exchanges, requests: [...oneOfEachShape.values()] });
}

/** The app ends while it changes the passcode: the nodes have taken the new one, and their answer is lost. */
async function recordStorage(): Promise<void> {
  const storage = {};
  const ended = Promise.withResolvers<void>();
  let isEnding = false;
  const fetch: Fetch = async (url, init) => {
    const response = await web.fetch(url, init);
    if (!isEnding || !url.endsWith('/activate')) return response;
    ended.resolve();
    return new Promise(() => undefined);
  };
  const host = new EmbeddedHost(script, {
    ...deviceCallbacks(fetch, storage),
    login: loginAt(accounts, 'native'),
  });
  const calls = [
    call('connect', options),
    call('store', PASSCODES.first, key),
    call('setSecret', key, 'seed', seed),
  ];
  for (const { method, params } of calls) assert.ifError((await host.call(method, ...params)).error);
  isEnding = true;
  void host.call('store', PASSCODES.second, key);
  await ended.promise;
  const login = host.requests.find(({ method }) => method === 'login');
  writeJson('embedded-storage.json', { options, storage, login: login?.params[0] });
}

await recordCalls();
await recordStorage();
// The script cannot cancel the timers that it has asked for.
process.exit(0);
