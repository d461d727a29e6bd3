/**
 * Turns the bare Hermes 0.12 into what an app of React Native sees. It runs inside Hermes.
 *
 * - What later versions of Hermes have built in: `TextEncoder`, `Array.prototype.at`, `\p{...}` in patterns.
 * - What React Native 0.89 installs (Libraries/Core/setUpXHR.js), as far as the SDK uses it: timers, `URL`,
 *   `AbortController`, and `XMLHttpRequest`, on which the real whatwg-fetch runs.
 * - The one polyfill that the manual asks for: `crypto.getRandomValues`.
 *
 * So there is no `TextDecoder`, `crypto.subtle`, `WebAssembly`, `toSorted` or stream.
 */
declare const print: (line: string) => void;
/** From hermes.ts: random bytes, and the code points of each Unicode property as the inside of a class. */
declare const given: { random: number[]; properties: Record<string, string> };

const waiting = new Map<number, (answer: { value?: unknown; error?: string }) => void>();
let calls = 0;

/** Calls a function of the test, as an app calls a native module. */
export function native<T>(name: string, ...args: unknown[]): Promise<T> {
  calls += 1;
  print(`@${JSON.stringify([calls, name, args])}`);
  return new Promise((resolve, reject) => {
    waiting.set(calls, ({ value, error }) => (error ? reject(new Error(error)) : resolve(value as T)));
  });
}

class Request {
  readonly #headers: Record<string, string> = {};
  #target: string[] = [];
  #answered = '';
  onload = () => {};
  onerror = () => {};
  onabort = () => {};
  open(method: string, url: string): void {
    this.#target = [method, url];
  }
  setRequestHeader(name: string, value: string): void {
    this.#headers[name] = value;
  }
  getAllResponseHeaders(): string {
    return this.#answered;
  }
  abort(): void {
    this.onabort();
  }
  send(body: string | null): void {
    native<{ status: number; headers: string; text: string }>(
      'http',
      ...this.#target,
      this.#headers,
      body,
    ).then(
      ({ status, headers, text }) => {
        this.#answered = headers;
        Object.assign(this, { status, response: text }).onload();
      },
      () => this.onerror(),
    );
  }
}

class Abort {
  readonly #listeners = new Set<() => void>();
  readonly signal = {
    aborted: false,
    addEventListener: (_: string, listener: () => void) => this.#listeners.add(listener),
    removeEventListener: (_: string, listener: () => void) => this.#listeners.delete(listener),
  };
  abort(): void {
    this.signal.aborted = true;
    for (const listener of this.#listeners) listener();
  }
}

const timers = new Set<object>();
const NativeRegExp = RegExp;
const withRanges = (source: string) =>
  source.replace(/\[(?:\\.|[^\]\\])*\]|\\p\{[^}]+\}|\\./g, (part) => {
    const ranges = part.replace(/\\p\{([^}]+)\}/g, (_, name) => given.properties[name] ?? '');
    return part.startsWith('\\p') ? `[${ranges}]` : ranges;
  });
const patternOf = (source: string | RegExp, flags?: string) =>
  new NativeRegExp(typeof source === 'string' ? withRanges(source) : source, flags);

Object.assign(globalThis, {
  answer: (id: number, answer: object) => waiting.get(id)?.(answer),
  XMLHttpRequest: Request,
  AbortController: Abort,
  setTimeout: (run: () => void, ms = 0) => {
    const timer = {};
    timers.add(timer);
    void native('sleep', ms).then(() => timers.delete(timer) && run());
    return timer;
  },
  clearTimeout: (timer: object) => timers.delete(timer),
  // React Native's accepts any text.
  URL: class {},
  TextEncoder: class {
    encode(text: string): Uint8Array {
      const bytes = encodeURIComponent(text).match(/%..|./g) ?? [];
      return Uint8Array.from(bytes, (one) =>
        one.length === 1 ? one.charCodeAt(0) : Number(`0x${one.slice(1)}`),
      );
    }
  },
  RegExp: new Proxy(NativeRegExp, {
    construct: (_, [source, flags]) => patternOf(source, flags),
    apply: (_, __, [source, flags]) => patternOf(source, flags),
  }),
  crypto: {
    getRandomValues: (bytes: Uint8Array) => {
      if (given.random.length < bytes.length) throw new Error('the test gave too few random bytes');
      bytes.set(given.random.splice(given.random.length - bytes.length));
      return bytes;
    },
  },
});
Object.defineProperty(Array.prototype, 'at', {
  value(this: unknown[], i: number) {
    return this[i < 0 ? this.length + i : i];
  },
});
