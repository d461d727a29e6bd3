/** The app of scenario.ts in React Native. The Kotlin and Swift apps do the same. */
import { generateKey, jsonAuthenticators } from '../../../src/client/index.ts';
import { connect, type Libraries } from '../../../src/client/platforms/react-native/index.ts';
import type { Settings } from '../backend.ts';

const codeOf = (call: Promise<unknown>) => call.catch((error) => error.code);
const keyIn = (result: object) => ('key' in result ? (result.key as string) : undefined);
const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

export async function openApp(
  libraries: Libraries,
  { profile, server, user, passcode, folder, data }: Settings,
) {
  const headers = { authorization: `Bearer ${user}` };
  const post = async (path: string, json?: object) => {
    const init = { method: 'POST', headers, body: JSON.stringify(json) };
    return ((await libraries.fetch(server + path, init as never)) as Response).text();
  };
  const login = ({ clientKey }: { clientKey: object }) => post('/login', clientKey);
  // A busy machine must not look like a silent fleet.
  const options = { profile, login, folder, libraries, patienceMs: 300_000 };
  const vault = await connect(options);
  const items = [
    { name: 'messages.db', file: `${data}/messages.db`, inPlace: true },
    { name: 'media', file: `file://${data}/media/` },
  ];

  async function openHistory() {
    let key = keyIn(await vault.recover(passcode));
    if (key === undefined) {
      key = generateKey();
      await vault.store(passcode, key);
    }
    return { key, history: vault.openHistory({ key, url: `${server}/history`, headers: () => headers }) };
  }

  async function tour() {
    const seen: Record<string, unknown> = {};
    const key = generateKey();
    seen.statusAtFirst = (await vault.status()).kind;
    seen.weakPasscode = await codeOf(vault.store('123456', key));
    seen.refusalReason = await vault.store('240685', key).catch((error) => error.evidence.reason);
    await vault.store(passcode, key);
    const wrong = await vault.recover('11111111');
    seen.guessesAfterWrong = wrong.kind === 'wrong' && wrong.guessesLeft;
    const recovered = await vault.recover(passcode);
    seen.recovered = keyIn(recovered) === key;

    let code = '';
    const show = (shown: string) => {
      code = shown;
    };
    await vault.addRecoveryCode(key, { show });
    const refusal = new Error('the person has left the screen');
    const refused = vault.addRecoveryCode(key, { show: () => Promise.reject(refusal) });
    seen.showErrorIsRethrown = await refused.catch((error) => error === refusal);
    seen.recoveredWithCode = keyIn(await vault.recoverWithCode(code)) === key;

    const authenticators = jsonAuthenticators({
      create: async (json) => JSON.parse(await post('/createPasskey', json)),
      get: async (json) => JSON.parse(await post('/getPasskey', json)),
    });
    const relyingParty = { id: 'vault.example', name: 'Example' };
    await vault.addPasskey(key, {
      name: 'phone',
      relyingParty,
      user: { name: user, displayName: user },
      authenticators,
    });
    seen.recoveredWithPasskey = keyIn(await vault.recoverWithPasskey({ authenticators })) === key;

    await vault.addContact(key, 'Zoë 🙂', { waitSeconds: 1, show });
    seen.contacts = (await vault.contacts(key)).names;
    let helped = await vault.recoverWithContacts([code]);
    while (helped.kind === 'waiting') {
      await sleep(helped.waitMs);
      helped = await vault.recoverWithContacts([code]);
    }
    seen.recoveredWithContacts = keyIn(helped) === key;

    await vault.setSecret(key, 'seed', Uint8Array.of(0, 255, 128));
    const { methods } = await vault.account.overview();
    seen.methods = methods.map(({ method }) => method.kind).sort();
    await vault.account.remove(methods.find(({ passkey }) => passkey)!, key);

    const { key: newKey, ended } = await vault.rotate(key, '55190273');
    seen.endedByRotation = ended.map(({ kind }) => kind).sort();
    seen.oldKey = await vault.checkKey(key);
    seen.keepsEarlierKey = (await vault.earlierKeys(newKey)).includes(key);
    seen.moved = (await vault.move(newKey)).moved.length;
    seen.secret = [...(await vault.secrets(newKey)).get('seed')!];
    await vault.setSecret(newKey, 'seed', null);
    seen.secretsAfterRemoval = (await vault.secrets(newKey)).size;
    await vault.delete(newKey);
    seen.statusAtLast = (await vault.status()).kind;

    const storage = { ...libraries.storage, getItem: () => Promise.reject(new Error('locked')) };
    seen.unusableFolder = await codeOf(connect({ ...options, libraries: { ...libraries, storage } }));
    return seen;
  }

  const newMarks = () => [generateKey()];
  /** This app keeps no marks in its data, so it names the snapshots that it has restored. */
  const restoredIds: string[] = [];

  async function backup() {
    const { key, history } = await openHistory();
    let [done, leftBytes] = [0, -1];
    const onProgress = (progress: { done: number; bytes: number; totalBytes: number }) => {
      done = progress.done;
      leftBytes = progress.totalBytes - progress.bytes;
    };
    const { uploadedBytes } = await history.backup(items, {
      marks: newMarks(),
      replaces: restoredIds,
      onProgress,
    });
    await history.prune({ keep: 7 });
    return { key, uploadedBytes, done, leftBytes };
  }

  async function restore() {
    const { key, history } = await openHistory();
    const { snapshot, failed } = await history.restore(data);
    restoredIds.push(snapshot.id);
    const { damage } = await history.check({ budgetBytes: 1_000_000 });
    return { key, failed: failed.length, damage: damage.length };
  }

  async function cancel() {
    const { history } = await openHistory();
    const controller = new AbortController();
    const ended = codeOf(history.backup(items, { marks: newMarks(), signal: controller.signal }));
    await post('/stalled');
    controller.abort();
    const wasCancelled = (await ended) === 'aborted';
    const leftOpen = await post('/cancelled');
    await history.backup(items, { marks: newMarks() });
    return { wasCancelled, leftOpen, snapshots: (await history.list()).length };
  }

  return { options, vault, openHistory, steps: { tour, backup, restore, cancel } };
}
