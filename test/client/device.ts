/** Provides a device of the in-memory fleet whose network and storage fail when a test wants it. */
import { type ConnectOptions, connect, type Vault } from '../../src/client/index.ts';
import type { MemoryFleet } from '../../src/client/platforms/testing/index.ts';
import { multiplyWithOpenSsl } from '../../src/platform/openssl/multiply.ts';

multiplyWithOpenSsl();

export const [PIN, NEW_PIN, WRONG] = ['83120465', '55190273', '11111111'];
export const DAY_MS = 86_400_000;

/**
 * A fault to inject. `request` and `reply`: the network is gone from this one on. `abort`: the app gives up
 * after this request.
 */
export type Fault = 'request' | 'reply' | 'write' | 'abort';

export class Device {
  /** The operations that reached a node. */
  readonly sent: string[] = [];
  readonly options: ConnectOptions & ReturnType<MemoryFleet['optionsFor']>;
  /** Whether the fault has happened. */
  isHit = false;
  abort = new AbortController();
  #fault: Fault | undefined;
  #left = 0;

  constructor(fleet: MemoryFleet, user: string, changed: Partial<ConnectOptions> = {}) {
    const options = { ...fleet.optionsFor(user), ...changed };
    const { fetch, storage } = options;
    this.options = {
      ...options,
      fetch: async (url, init) => {
        if (this.#strikes('request') || (this.#fault === 'reply' && this.isHit))
          throw new TypeError('offline');
        this.sent.push(url.slice(url.lastIndexOf('/') + 1));
        const response = await fetch(url, init);
        if (this.#strikes('reply')) throw new TypeError('offline');
        if (this.#strikes('abort')) this.abort.abort();
        return response;
      },
      storage: {
        getItem: storage.getItem,
        setItem: (name, text) => {
          if (this.#strikes('write')) throw new DOMException('full', 'QuotaExceededError');
          return storage.setItem(name, text);
        },
      },
    };
  }

  /** Starts the app. */
  connect(): Promise<Vault> {
    return connect(this.options);
  }

  /**
   * Arms a fault.
   * @param after how many such steps succeed first
   */
  fail(fault: Fault, after = 0): void {
    [this.#fault, this.#left, this.isHit] = [fault, after, false];
  }

  mend(): void {
    this.#fault = undefined;
  }

  #strikes(fault: Fault): boolean {
    if (this.#fault !== fault) return false;
    this.#left -= 1;
    this.isHit = this.#left < 0;
    return this.isHit;
  }
}
