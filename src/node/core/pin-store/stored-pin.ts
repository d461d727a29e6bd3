/**
 * A PIN that the host stores, so that its node restarts without custodians (docs/spec/token.md, "A stored PIN").
 *
 * The store gets the PIN only encrypted, with a key in the core's folder. Deleting that key therefore revokes it, even
 * while the disk is full or the store is out of reach.
 */
import { createCipheriv, createDecipheriv, randomBytes } from 'node:crypto';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { isWrongPin, pinProtection } from '#hsm/config';
import { sync, writeAtomically } from '#platform/system';
import { HoldfastError, Secret } from '#protocol/base';
import * as v from '#protocol/schema';
import type { PinStore } from './stores.ts';

const KEY_FILE = 'stored-pin.key';
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
/**
 * The stored PIN is not used after this many unfinished logins. So one power cut during a login needs no
 * custodians, and an HSM that locks at the third wrong PIN is not locked.
 */
const UNFINISHED_LOGINS_MAX = 2;

const consent = v.strictObject({
  node: v.string(),
  token: v.string(),
  ceremony: v.string(),
  protection: pinProtection,
});
/** Which PIN the custodians gave, and how they were told that it would be stored. */
export type Consent = v.Output<typeof consent>;

const keyFile = v.strictObject({ consent, key: v.string(), unfinishedLogins: v.int(0) });
type KeyFile = v.Output<typeof keyFile>;

/** Revokes the stored PIN by deleting its key. @returns whether there was a key */
export function revokeStoredPin(dataDir: string): boolean {
  const file = join(dataDir, KEY_FILE);
  if (!existsSync(file)) return false;
  rmSync(file);
  sync(dataDir);
  return true;
}

/**
 * Whether the HSM may have counted a wrong PIN. It may do so although it answers with a general error, or not
 * at all.
 */
function mayBeRefusal(error: unknown): boolean {
  if (!(error instanceof HoldfastError)) return true;
  const call = error.evidence['call'];
  return call === undefined ? error.code === 'token-unavailable' : call === 'C_Login';
}

export class StoredPin {
  readonly #dataDir: string;
  readonly #store: PinStore;
  readonly #consent: Consent;

  /** Revokes a PIN that was stored for other cards, or with another protection. */
  constructor(dataDir: string, store: PinStore, needed: Consent) {
    this.#dataDir = dataDir;
    this.#store = store;
    this.#consent = needed;
    if (!isDeepStrictEqual(this.#readKey()?.consent, needed)) revokeStoredPin(dataDir);
  }

  /** @returns undefined if custodians must come @throws if the store cannot be read now */
  async load(): Promise<Secret<string> | undefined> {
    const state = this.#readKey();
    if (state === undefined || state.unfinishedLogins >= UNFINISHED_LOGINS_MAX) return undefined;
    return decrypt(state, await this.#store.read());
  }

  /**
   * Creates a new key for the stored PIN. Call it when custodians have given the PIN, knowing that it would
   * be stored.
   */
  recordConsent(): void {
    this.#writeKey({ consent: this.#consent, key: randomBytes(32).toHex(), unfinishedLogins: 0 });
  }

  /** Counts a login with the loaded PIN before it begins, because a crash could hide that it was refused. */
  async countLogin<T>(logIn: () => Promise<T>): Promise<T> {
    const before = this.#requireKey();
    this.#writeKey({ ...before, unfinishedLogins: before.unfinishedLogins + 1 });
    try {
      return await logIn();
    } catch (error) {
      if (!mayBeRefusal(error)) this.#writeKey(before);
      throw error;
    }
  }

  revokeIfRefused(error: unknown): void {
    if (isWrongPin(error)) revokeStoredPin(this.#dataDir);
  }

  /**
   * Stores this PIN, which the token has accepted, and checks that it can be read back.
   * @throws if the next start would not get the PIN
   */
  async save(pin: Secret<string>): Promise<void> {
    const state = this.#requireKey();
    if (state.unfinishedLogins > 0) this.#writeKey({ ...state, unfinishedLogins: 0 });
    const holdsPin = (line: string): boolean => decrypt(state, line)?.reveal() === pin.reveal();
    const line = await this.#store.read().catch((error: unknown) => {
      if (this.#store.mayBeShared) throw error;
      // Treat an unreadable credential as empty. After its TPM was cleared, a host can only write it again.
      return '';
    });
    if (holdsPin(line)) return;
    const owner = /^(.+) [\w-]+$/.exec(line)?.[1] ?? this.#consent.node;
    if (owner !== this.#consent.node)
      throw new Error(`the store has the PIN of ${owner}, and no store may hold those of two sites`);
    await this.#store.write(encrypt(state, pin));
    if (!holdsPin(await this.#store.read())) throw new Error('the store does not return what it was given');
  }

  #readKey(): KeyFile | undefined {
    const file = join(this.#dataDir, KEY_FILE);
    if (!existsSync(file)) return undefined;
    const text = readFileSync(file, 'utf8');
    try {
      return v.parse(keyFile, JSON.parse(text));
    } catch {
      // Treat a damaged file as missing, so that custodians can still start the node.
      return undefined;
    }
  }

  #requireKey(): KeyFile {
    const state = this.#readKey();
    if (state === undefined)
      throw new Error(
        `${KEY_FILE} is missing in ${this.#dataDir}: restart the core when custodians can come`,
      );
    return state;
  }

  #writeKey(state: KeyFile): void {
    writeAtomically(join(this.#dataDir, KEY_FILE), JSON.stringify(state));
  }
}

function encrypt({ key, consent: { node } }: KeyFile, pin: Secret<string>): string {
  const nonce = randomBytes(NONCE_BYTES);
  const cipher = createCipheriv('aes-256-gcm', Uint8Array.fromHex(key), nonce);
  const sealed = Buffer.concat([nonce, cipher.update(pin.reveal()), cipher.final(), cipher.getAuthTag()]);
  return `${node} ${sealed.toBase64({ alphabet: 'base64url', omitPadding: true })}`;
}

/** @returns undefined if the line is empty, damaged, or for another key */
function decrypt({ key }: KeyFile, line: string): Secret<string> | undefined {
  const sealed = Buffer.from(line.slice(line.lastIndexOf(' ') + 1), 'base64url');
  try {
    const cipher = createDecipheriv('aes-256-gcm', Uint8Array.fromHex(key), sealed.subarray(0, NONCE_BYTES), {
      authTagLength: TAG_BYTES,
    });
    cipher.setAuthTag(sealed.subarray(-TAG_BYTES));
    const plain = Buffer.concat([cipher.update(sealed.subarray(NONCE_BYTES, -TAG_BYTES)), cipher.final()]);
    return new Secret(plain.toString());
  } catch {
    return undefined;
  }
}
