/** The app of scenario.ts, directly on the embedded interface. The Kotlin and Swift apps do the same. */
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { fetchWith } from '../../src/client/node/index.ts';
import { Host } from '../client/embedded/host.ts';
import type { Settings } from './backend.ts';

const [step, file] = process.argv.slice(2) as [keyof typeof steps, string];
const { profile, caFile, server, user, passcode, folder, data }: Settings = JSON.parse(
  readFileSync(file, 'utf8'),
);
const headers = { authorization: `Bearer ${user}` };
const post = async (path: string, body = '') =>
  (await fetch(server + path, { method: 'POST', headers, body })).text();
const codeOf = (call: Promise<unknown>) => call.catch((error) => error.code);
const kindsOf = (items: { kind: string }[]) => items.map(({ kind }) => kind).sort();

const fleetFetch = fetchWith(readFileSync(caFile, 'utf8')).fetch;
const host = new Host({ fetch: (url, init) => (url.startsWith('https') ? fleetFetch : fetch)(url, init) });
const login = ({ clientKey }: { clientKey: string }) => post('/login', clientKey);
// A busy machine must not look like a silent fleet.
const connect = (at: string) =>
  host.root.create('holdfast.connect', { profile, folder: at, patienceMs: 300_000, login });
const vault = await connect(folder);
const items = [
  { name: 'messages.db', file: `${data}/messages.db`, inPlace: true },
  { name: 'media', file: `${data}/media` },
];

async function openHistory() {
  let { key } = await vault.call('vault.recover', { passcode });
  if (key === undefined) {
    key = randomBytes(32).toString('hex');
    await vault.call('vault.store', { passcode, key });
  }
  const history = await vault.create('vault.openHistory', {
    key,
    url: `${server}/history`,
    headers: () => headers,
  });
  return { key, history };
}

const steps = {
  async tour() {
    const call = (name: string, args?: object) => vault.call(`vault.${name}`, args);
    const seen: Record<string, unknown> = {};
    const key = randomBytes(32).toString('hex');
    seen.statusAtFirst = (await call('status')).passcode.kind;
    seen.weakPasscode = await codeOf(call('store', { passcode: '123456', key }));
    await call('store', { passcode, key });
    seen.guessesAfterWrong = (await call('recover', { passcode: '11111111' })).guessesLeft;
    const recovered = await call('recover', { passcode });
    seen.recovered = recovered.key === key;
    seen.printsKey = String(recovered).includes(key);

    let code = '';
    const show = (shown: string) => {
      code = shown;
    };
    await call('addRecoveryCode', { key, show });
    const refusal = new Error('the person has left the screen');
    const refused = call('addRecoveryCode', { key, show: () => Promise.reject(refusal) });
    seen.showErrorIsRethrown = await refused.catch((error) => error === refusal);
    seen.recoveredWithCode = (await call('recoverWithCode', { code })).key === key;

    const getPasskey = (options: string) => post('/getPasskey', options);
    await call('addPasskey', {
      key,
      name: 'phone',
      relyingParty: { id: 'vault.example', name: 'Example' },
      user: { name: user, displayName: user },
      createPasskey: (options: string) => post('/createPasskey', options),
      getPasskey,
    });
    seen.recoveredWithPasskey = (await call('recoverWithPasskey', { getPasskey })).key === key;

    await call('addContact', { key, name: 'Zoë 🙂', waitSeconds: 1, show });
    seen.contacts = (await call('contacts', { key })).names;
    let helped = await call('recoverWithContacts', { codes: [code] });
    while (helped.kind === 'waiting') {
      await sleep(helped.waitMs);
      helped = await call('recoverWithContacts', { codes: [code] });
    }
    seen.recoveredWithContacts = helped.key === key;

    await call('setSecret', { key, name: 'seed', value: Buffer.of(0, 255, 128).toString('base64url') });
    const { methods } = await vault.call('account.overview');
    seen.methods = kindsOf(methods);
    await vault.call('account.remove', {
      method: methods.find(({ name }: { name: string }) => name === 'phone'),
      key,
    });

    const { key: newKey, ended } = await call('rotate', { oldKey: key, newPasscode: '55190273' });
    seen.endedByRotation = kindsOf(ended);
    seen.oldKey = await call('checkKey', { key });
    seen.keepsEarlierKey = (await call('earlierKeys', { key: newKey })).includes(key);
    seen.moved = (await call('move', { key: newKey })).moved.length;
    seen.secret = [...Buffer.from((await call('secrets', { key: newKey })).seed, 'base64url')];
    await call('setSecret', { key: newKey, name: 'seed', value: null });
    seen.secretsAfterRemoval = Object.keys(await call('secrets', { key: newKey })).length;
    await call('delete', { key: newKey });
    seen.statusAtLast = (await call('status')).passcode.kind;

    await vault.call('close');
    seen.afterClose = await codeOf(call('status'));
    seen.unusableFolder = await codeOf(connect(`${caFile}/state`));
    return seen;
  },

  async backup() {
    const { key, history } = await openHistory();
    let done = 0;
    const onProgress = (progress: { done: number }) => {
      done = progress.done;
    };
    const { uploadedBytes } = await history.call('history.backup', { items, onProgress });
    await history.call('history.prune', { keep: 7 });
    return { key, uploadedBytes, done };
  },

  async restore() {
    const { key, history } = await openHistory();
    const { failed } = await history.call('history.restore', { folder: data });
    const { damage } = await history.call('history.check', { budgetBytes: 1_000_000 });
    return { key, failed: failed.length, damage: damage.length };
  },

  async cancel() {
    const { history } = await openHistory();
    const controller = new AbortController();
    const backup = codeOf(history.call('history.backup', { items }, controller.signal));
    await post('/stalled');
    controller.abort();
    const wasCancelled = (await backup) === 'aborted';
    const leftOpen = await post('/cancelled');
    await history.call('history.backup', { items });
    return { wasCancelled, leftOpen, snapshots: (await history.call('history.list')).length };
  },
};

process.stdout.write(JSON.stringify(await steps[step]()));
