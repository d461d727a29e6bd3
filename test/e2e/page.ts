/**
 * What a page does with the client SDK, bundled for browser.test.ts: a login, and one deposit or one guess.
 */

import { HoldfastError, Secret } from '#protocol/base';
import { parseEntry } from '#protocol/fleet';
import { clientKeyJwk, KDF_MIN, PASSCODE } from '#protocol/registration';
import { connect as connectVault } from '../../src/client/platforms/browser/index.ts';
import { openBrowserStores } from '../../src/client/platforms/browser/stores.ts';
import { memoryPendingStore, type PendingStore } from '../../src/client/vault/device-state/pending-store.ts';
import { generateClientKey } from '../../src/client/vault/login/client-key.ts';
import { normalisePasscode } from '../../src/client/vault/passcode/passcode.ts';
import { PasskeyClient } from '../../src/client/vault/passkeys/passkey-client.ts';

export interface Order {
  readonly accounts: string;
  readonly tenant: string;
  /** The line of the fleet entry. */
  readonly line: string;
  readonly user: string;
  readonly passcode: string;
  /** The key to deposit, in hex. Without it, the page recovers. */
  readonly key?: string;
}

const toHex = (bytes: Uint8Array) => Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
const fromHex = (text: string) =>
  Uint8Array.from(text.match(/../g) ?? [], (byte) => Number.parseInt(byte, 16));

/** Another device each time, with a client key of its own. */
async function connect({ accounts, tenant, line, user }: Order, pendingStore: PendingStore) {
  const clientKey = await generateClientKey();
  const response = await fetch(`${accounts}/login`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ user, clientKey: clientKeyJwk(clientKey.publicKey) }),
  });
  const { pass: accessToken } = (await response.json()) as { pass: string };
  return new PasskeyClient({
    entry: parseEntry(line),
    allowSimulated: true,
    tenant,
    accessToken: new Secret(accessToken),
    clientKey,
    pendingStore,
  });
}

/** Acts as a device without memory. */
async function act(order: Order) {
  const { passcode, key } = order;
  const client = await connect(order, memoryPendingStore());
  const input = normalisePasscode(passcode);
  if (key !== undefined) {
    const done = await client.deposit(PASSCODE, new Secret(fromHex(key)), input, {
      kdf: KDF_MIN,
    });
    return { kind: done.kind };
  }
  const got = await client.recover(PASSCODE, input);
  if (got.kind === 'opened') return { kind: got.kind, key: toHex(got.opened.secret) };
  return { kind: got.kind, ...(got.kind === 'wrong' && { guessesLeft: got.guessesLeft }) };
}

/** Keeps this note in the memo of one slot. @returns the note from before, and the device's key in hex */
async function keep(note: string) {
  const { pendingStore, clientKey } = await openBrowserStores('holdfast-test');
  const slot = 'ab'.repeat(32) as Parameters<typeof pendingStore.load>[0];
  const { deposit } = await pendingStore.load(slot);
  const { publicKey, sign } = await clientKey();
  await sign(publicKey);
  const signed = { bytes: publicKey, signature: publicKey };
  await pendingStore.save(slot, { deposit: { registration: publicKey, activation: signed, note } });
  return { before: deposit?.note ?? 'nothing', publicKey: toHex(publicKey) };
}

/**
 * Adds a passkey of this browser for the key, or recovers with one. It remembers in the browser's stores.
 * @returns the code of an error too
 */
async function usePasskey(order: Order) {
  const { pendingStore } = await openBrowserStores(`holdfast-${order.user}`);
  const client = await connect(order, pendingStore);
  const relyingParty = { id: 'localhost', name: 'Vault' };
  const user = { name: order.user, displayName: order.user };
  try {
    if (order.key === undefined) {
      const got = await client.recoverByPasskey();
      return { kind: got.kind, ...(got.kind === 'opened' && { key: toHex(got.opened.secret) }) };
    }
    const done = await client.addPasskey(new Secret(fromHex(order.key)), {
      name: 'this browser',
      relyingParty,
      user,
    });
    return { kind: done.kind };
  } catch (error) {
    if (error instanceof HoldfastError) return { kind: error.code };
    throw error;
  }
}

declare global {
  /** The test calls this function in the page. */
  var usePasskeyInPage: typeof usePasskey;
  /** The test calls this function in the page. */
  var keepInPage: typeof keep;
  /** The test calls this function in the page. */
  var readStatusInPage: typeof readStatus;
  var actInPage: typeof act;
  /** The directives of the content security policy that something here violated. */
  var violations: string[];
}
/** Reads the status through `connect`, as an app does. */
async function readStatus(
  { accounts, tenant, line }: Omit<Order, 'user' | 'passcode'>,
  ca: string,
): Promise<string> {
  const vault = await connectVault({
    profile: { tenant, entry: line, ca, allowSimulated: true },
    login: async ({ nonce }) => (await fetch(`${accounts}/login?user=nobody&nonce=${nonce}`)).text(),
    patienceMs: 200,
  });
  return (await vault.status()).kind;
}

globalThis.readStatusInPage = readStatus;
globalThis.actInPage = act;
globalThis.keepInPage = keep;
globalThis.usePasskeyInPage = usePasskey;
