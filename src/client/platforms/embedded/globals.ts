/**
 * Polyfills the web APIs that the SDK needs and a bare JavaScript engine lacks. It runs before the SDK, so it
 * imports nothing from it.
 */
import { host, type Request, request } from './host.ts';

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

const timers = new Set<Request<unknown>>();
const NOT_ASCII = /[\u0080-\uffff]/;
/** Engines limit the number of arguments. */
const ARGUMENTS_MAX = 8192;

function randomBytes(length: number): Uint8Array {
  const bytes = host().random(length);
  // Too few bytes would leave zeros in a key.
  if (!ArrayBuffer.isView(bytes) || bytes.length !== length)
    throw new Error(`holdfastHost.random must return ${length} bytes`);
  return bytes;
}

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
    const timer = request('sleep', [Math.ceil(ms)]);
    timers.add(timer);
    void timer.answer.then(() => timers.delete(timer) && run());
    return timer;
  },
  clearTimeout: (timer: Request<unknown>): void => {
    if (timers.delete(timer)) void timer.abort();
  },
  // A stub is enough: schemas only check whether the constructor throws, and the host's HTTP client rejects invalid
  // URLs.
  URL: class {},
  // Build on `encodeURIComponent` and `decodeURIComponent`, which convert UTF-8 strictly and in native code.
  TextEncoder: class {
    encode(text: string): Uint8Array {
      const binary = NOT_ASCII.test(text) ? unescape(encodeURIComponent(text)) : text;
      const bytes = new Uint8Array(binary.length);
      for (let at = 0; at < binary.length; at += 1) bytes[at] = binary.charCodeAt(at);
      return bytes;
    }
  },
  TextDecoder: class {
    decode(bytes: Uint8Array): string {
      let binary = '';
      for (let at = 0; at < bytes.length; at += ARGUMENTS_MAX)
        binary += Reflect.apply(String.fromCharCode, undefined, bytes.subarray(at, at + ARGUMENTS_MAX));
      return NOT_ASCII.test(binary) ? decodeURIComponent(escape(binary)) : binary;
    }
  },
  crypto: {
    getRandomValues: (bytes: Uint8Array): Uint8Array => {
      bytes.set(randomBytes(bytes.length));
      return bytes;
    },
  },
});
