/** A messenger in a page. Its server signs the URLs of the storage, and relays to the fleet, whose certificates are private. */

import { type History, httpStorage, openHistory } from '../../src/client/history.ts';
import {
  connect,
  generateKey,
  type LoginRequest,
  type Vault,
} from '../../src/client/platforms/browser/main.ts';

const relayed = (url: string, init: RequestInit): Promise<Response> =>
  fetch(`/relay?to=${encodeURIComponent(url)}`, init);
const post = (body: object): RequestInit => ({ method: 'POST', body: JSON.stringify(body) });

async function signIn(): Promise<Vault> {
  const profile = await (await fetch('/profile')).json();
  const login = async ({ clientKey }: LoginRequest): Promise<string> =>
    (await (await relayed(`${profile.accounts}/login`, post({ user: 'dana', clientKey }))).json()).pass;
  return connect({ profile, login, fetch: relayed });
}

function historyOf(vault: Vault, key: string): History {
  const storage = httpStorage({ sign: async (request) => (await fetch('/sign', post(request))).text() });
  return openHistory({ vault, key, storage, state: localStorage });
}

async function backUp(passcode: string, days: readonly Record<string, string>[]): Promise<object> {
  const [vault, key] = [await signIn(), generateKey()];
  await vault.store(passcode, key);
  const history = historyOf(vault, key);
  const checked: boolean[] = [];
  const marks: string[] = [];
  for (const day of days) {
    marks.push(crypto.randomUUID());
    const items = Object.entries(day).map(([name, text]) => ({
      name,
      inPlace: name.endsWith('.db'),
      data: () => new Blob([text]).stream(),
    }));
    checked.push((await history.backup(items, { marks })).keyChecked);
  }
  return { checked, removed: (await history.prune({ keep: 1 })).removed.length };
}

async function restore(passcode: string): Promise<Record<string, string>> {
  const vault = await signIn();
  const got = await vault.recover(passcode);
  if (got.kind !== 'opened') throw new Error(got.kind);
  const snapshot = await historyOf(vault, got.key).open();
  const texts: Record<string, string> = {};
  for (const { name } of snapshot.items) texts[name] = new TextDecoder().decode(await snapshot.read(name));
  return texts;
}

Object.assign(globalThis, { backUp, restore });
