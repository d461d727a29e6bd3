/**
 * Makes the nonces that passkeys sign, and accepts each for one blinded element and ten minutes
 * (quorum/member/passkey.ts):
 *
 *   nonce = time | MAC            time = u64, milliseconds since this process started
 *   MAC   = HMAC-SHA256(key of this process, time | 32 account | 32 client key id), its first 24 bytes
 *
 * The MAC lets the node recognise its nonces without storing them. (Attack: somebody with a login asks for so
 * many that the node forgets those of others.) The node stores only used nonces, until they expire. Using one
 * takes a passkey. A restart makes a new key, and all nonces expire.
 */
import { createHmac, randomBytes } from 'node:crypto';
import { concatBytes, equalBytes, fail, type Id, idToBytes, toHex } from '#protocol/base';
import { u64 } from '#protocol/fields';

/** WebAuthn, section 15.1, recommends a timeout of five to ten minutes. */
const LIFETIME_MS = 600_000;
const USED_MAX = 262_144;
/**
 * Maximum number of remembered nonces for one account. (Attack: somebody with a passkey and many devices uses
 * up what the node can remember, and nobody else gets an answer.)
 */
const USED_BY_ACCOUNT_MAX = 1_024;
const MAC_BYTES = 24;

export class PasskeyNonces {
  readonly #clock: () => number;
  readonly #key = randomBytes(32);
  /** The element for which each nonce was used, in the order of use. */
  readonly #used = new Map<
    string,
    { readonly account: Id; readonly element: Id; readonly untilMs: number }
  >();
  readonly #usedBy = new Map<Id, number>();

  /** @param clock a monotonic clock, in milliseconds */
  constructor(clock = () => performance.now()) {
    this.#clock = clock;
  }

  /** @returns 32 bytes */
  make(account: Id, device: Id): Uint8Array {
    return this.#at(u64.write(BigInt(Math.floor(this.#clock()))), account, device);
  }

  /**
   * Performs the effect `spend` (quorum/effects.ts).
   * @throws `rate-limited` if this account used too many; `overloaded` if all did
   */
  spend(account: Id, device: Id, nonce: Uint8Array, element: Id): 'first' | 'again' | 'refused' {
    const now = this.#clock();
    this.#forget(now);
    const made = nonce.subarray(0, 8);
    if (made.length < 8 || !equalBytes(nonce, this.#at(made, account, device))) return 'refused';
    if (now - Number(new DataView(made.buffer, made.byteOffset).getBigUint64(0)) >= LIFETIME_MS)
      return 'refused';
    const used = this.#used.get(toHex(nonce));
    if (used !== undefined) return used.element === element ? 'again' : 'refused';
    const before = this.#usedBy.get(account) ?? 0;
    if (before >= USED_BY_ACCOUNT_MAX)
      fail('rate-limited', 'the passkeys of this account were used too often', {
        secondsLeft: LIFETIME_MS / 1000,
      });
    if (this.#used.size >= USED_MAX) fail('overloaded', 'too many passkeys are in use');
    this.#used.set(toHex(nonce), { account, element, untilMs: now + LIFETIME_MS });
    this.#usedBy.set(account, before + 1);
    return 'first';
  }

  #forget(now: number): void {
    for (const [old, { account, untilMs }] of this.#used) {
      if (untilMs > now) return;
      this.#used.delete(old);
      const left = (this.#usedBy.get(account) ?? 1) - 1;
      if (left === 0) this.#usedBy.delete(account);
      else this.#usedBy.set(account, left);
    }
  }

  #at(made: Uint8Array, account: Id, device: Id): Uint8Array {
    const mac = createHmac('sha256', this.#key)
      .update(concatBytes(made, idToBytes(account), idToBytes(device)))
      .digest();
    return concatBytes(made, mac.subarray(0, MAC_BYTES));
  }
}
