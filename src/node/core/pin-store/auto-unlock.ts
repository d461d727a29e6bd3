/**
 * Manages a core's stored PIN: starts with it if possible, otherwise asks custodians, and keeps the stored
 * copy up to date.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { type PinStoreStatus, writePinStoreStatus } from '#hsm/config';
import { fail, type Secret } from '#protocol/base';
import type { Config } from '../config/config.ts';
import { type Log, messageOf } from '../log.ts';
import { revokeStoredPin, StoredPin } from './stored-pin.ts';
import { openPinStore } from './stores.ts';

const RETRY_MS = 10_000;
/**
 * How often to check that the store still has the PIN. A loss must be noticed while the core still has the
 * PIN in memory.
 */
const CHECK_MS = 3_600_000;

/** @returns undefined if the host is not to store its PIN @throws `configuration` */
export function prepareAutoUnlock(config: Config, log: Log, stop: AbortSignal): AutoUnlock | undefined {
  const { pinStore, core, self, token } = config;
  const custodians = token.pin?.custodians;
  if (pinStore === undefined) {
    if (core !== undefined && revokeStoredPin(core.dataDir))
      log.warn({}, 'the stored PIN is deleted. Earlier copies of this disk still have it');
    if (custodians !== undefined) writePinStoreStatus(custodians.socket, undefined);
    return undefined;
  }
  if (custodians === undefined || core === undefined)
    return fail('configuration', 'pinStore: it needs "token.pin.custodians" and "core"');
  const stored = new StoredPin(core.dataDir, openPinStore(pinStore, stop), {
    node: self,
    token: custodians.token ?? token.label,
    ceremony: custodians.ceremony,
    protection: pinStore.protection,
  });
  return new AutoUnlock(stored, (status) => writePinStoreStatus(custodians.socket, status), log, stop);
}

export class AutoUnlock {
  /** Why the next start would need custodians. */
  trouble: string | undefined;
  readonly #stored: StoredPin;
  readonly #report: (status: PinStoreStatus) => void;
  readonly #log: Log;
  readonly #stop: AbortSignal;
  #isFromStore = false;

  constructor(stored: StoredPin, report: (status: PinStoreStatus) => void, log: Log, stop: AbortSignal) {
    this.#stored = stored;
    this.#report = report;
    this.#log = log;
    this.#stop = stop;
    report({ state: 'pending' });
    // Reset the status when the core stops. In Docker Compose the status outlives the core, and the next core
    // may need custodians.
    stop.addEventListener('abort', () => report({ state: 'pending' }));
  }

  /**
   * Returns the stored PIN, or else the one from the custodians.
   * @param fromCustodians its signal is aborted if an unreachable store answers before the custodians come
   */
  async obtain(fromCustodians: (stop: AbortSignal) => Promise<Secret<string>>): Promise<Secret<string>> {
    const loaded = await this.#load();
    const { pin, isFromStore } = loaded
      ? { pin: loaded, isFromStore: true }
      : await this.#wait(fromCustodians);
    this.#isFromStore = isFromStore;
    if (isFromStore) this.#log.info({}, 'the host has stored the PIN, and needs no custodian');
    else this.#orWarn(() => this.#stored.recordConsent());
    return pin;
  }

  /** Stores the PIN once the token has accepted it, and revokes it if the token ever refuses it. */
  async logIn<T extends { readonly died: Promise<unknown> }>(
    pin: Secret<string>,
    open: () => Promise<T>,
  ): Promise<T> {
    const revokeIfRefused = (error: unknown): void => this.#orWarn(() => this.#stored.revokeIfRefused(error));
    try {
      const token = await (this.#isFromStore ? this.#stored.countLogin(open) : open());
      void token.died.then(revokeIfRefused);
      void this.#keepStored(pin);
      return token;
    } catch (error) {
      revokeIfRefused(error);
      throw error;
    }
  }

  async #wait(
    fromCustodians: (stop: AbortSignal) => Promise<Secret<string>>,
  ): Promise<{ pin: Secret<string>; isFromStore: boolean }> {
    const ended = new AbortController();
    const signal = AbortSignal.any([this.#stop, ended.signal]);
    const given = fromCustodians(signal).then((pin) => ({ pin, isFromStore: false }));
    const loadAgain = async () => {
      while (await hasPassed(RETRY_MS, signal)) {
        const pin = await this.#load();
        if (pin !== undefined) return { pin, isFromStore: true };
      }
      return given;
    };
    return Promise.race([given, loadAgain()]).finally(() => ended.abort());
  }

  async #load(): Promise<Secret<string> | undefined> {
    try {
      return await this.#stored.load();
    } catch (error) {
      this.#noteTrouble(error, 'the stored PIN cannot be read');
      return undefined;
    }
  }

  async #keepStored(pin: Secret<string>): Promise<void> {
    do {
      try {
        await this.#stored.save(pin);
        this.trouble = undefined;
        this.#report({ state: 'stored' });
      } catch (error) {
        this.#report({ state: 'failed', why: this.#noteTrouble(error, 'the PIN is not stored') });
      }
    } while (await hasPassed(this.trouble === undefined ? CHECK_MS : RETRY_MS, this.#stop));
  }

  #noteTrouble(error: unknown, message: string): string {
    const why = messageOf(error).replaceAll('\n', ' ').slice(-400);
    if (why !== this.trouble && !this.#stop.aborted) this.#log.warn({ why }, message);
    this.trouble = why;
    return why;
  }

  /**
   * Runs `write`, and only logs a failure. A failing disk must neither waste the custodians' visit, nor hide
   * the exit code of a refused PIN.
   */
  #orWarn(write: () => void): void {
    try {
      write();
    } catch (error) {
      this.#noteTrouble(error, 'the key of the stored PIN cannot be changed');
    }
  }
}

const hasPassed = (ms: number, signal: AbortSignal): Promise<boolean> =>
  pause(ms, true, { signal, ref: false }).catch(() => false);
