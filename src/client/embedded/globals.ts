/**
 * What the SDK needs of the web platform, and a bare engine lacks. It runs before the SDK, so it imports nothing
 * of it.
 */
import { ask, randomHex } from './host.ts';

class Signal {
  aborted = false;
  reason: unknown;
  readonly listeners = new Set<() => void>();

  addEventListener(_: 'abort', listener: () => void): void {
    this.listeners.add(listener);
  }

  removeEventListener(_: 'abort', listener: () => void): void {
    this.listeners.delete(listener);
  }
}

const timers = new Set<object>();
const bytesOf = (pairs: readonly string[] | null): number[] =>
  (pairs ?? []).map((pair) => Number(`0x${pair}`));

Object.assign(globalThis, {
  AbortController: class {
    readonly signal = new Signal();

    abort(reason?: unknown): void {
      if (this.signal.aborted) return;
      Object.assign(this.signal, { aborted: true, reason });
      for (const listener of this.signal.listeners) listener();
    }
  },
  setTimeout: (run: () => void, ms = 0): object => {
    const timer = {};
    timers.add(timer);
    void ask('sleep', Math.ceil(ms)).then(() => timers.delete(timer) && run());
    return timer;
  },
  clearTimeout: (timer: object): boolean => timers.delete(timer),
  // Schemas only ask whether it throws. The host's HTTP client refuses what is no address.
  URL: class {},
  TextEncoder: class {
    encode(text: string): Uint8Array {
      const bytes = encodeURIComponent(text).match(/%..|./g) ?? [];
      return Uint8Array.from(bytes, (one) =>
        one.length === 1 ? one.charCodeAt(0) : Number(`0x${one.slice(1)}`),
      );
    }
  },
  crypto: {
    getRandomValues: (bytes: Uint8Array): Uint8Array => {
      const digits = randomHex(bytes.length);
      // Too few bytes would leave zeros in a key.
      if (digits.length !== 2 * bytes.length || !/^[0-9a-f]*$/i.test(digits))
        throw new Error(`holdfastHost.random must return ${bytes.length} bytes in hex`);
      bytes.set(bytesOf(digits.match(/../g)));
      return bytes;
    },
  },
});
