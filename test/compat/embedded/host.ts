/**
 * A native app that was written for the embedded script of release 0.5. It stands for apps that are never updated, so
 * teach it nothing new. Its engine is an empty context of V8, which is many times faster than those of phones.
 */
import { argon2Sync, randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { constants, createContext, runInContext } from 'node:vm';
import type { Fetch } from '../../../src/client/index.ts';

export type Callbacks = Readonly<Record<string, (...params: never[]) => unknown>>;

export interface Request {
  readonly method: string;
  readonly params: readonly unknown[];
}

export interface Answer {
  readonly result?: unknown;
  readonly error?: { readonly message: string; readonly data?: { readonly code: string } };
}

export async function scriptOf(checkout: string): Promise<string> {
  const { bundleEmbedded } = await import(join(checkout, 'scripts/packages/embedded.ts'));
  return bundleEmbedded(checkout);
}

export class EmbeddedHost {
  /** All that the script has asked of this host. */
  readonly requests: Request[] = [];
  readonly #callbacks: Callbacks;
  readonly #waiting = new Map<number, (answer: Answer) => void>();
  readonly #script: { receive(text: string): void };

  constructor(script: string, callbacks: Callbacks, clock = Date.now) {
    this.#callbacks = callbacks;
    const holdfastHost = {
      random: (length: number) => randomBytes(length).toString('hex'),
      send: (text: string) => void setImmediate(() => this.#receive(text)),
    };
    const context = Object.assign(createContext(constants.DONT_CONTEXTIFY), { holdfastHost });
    runInContext('Date', context).now = clock;
    runInContext(script, context);
    this.#script = runInContext('Holdfast', context);
  }

  call(method: string, ...params: readonly unknown[]): Promise<Answer> {
    const id = this.#waiting.size + 1;
    return new Promise((resolve) => {
      this.#waiting.set(id, resolve);
      this.#send({ id, method, params });
    });
  }

  abortLastCall(): void {
    this.#send({ method: 'abort', params: [this.#waiting.size] });
  }

  #send(message: object): void {
    this.#script.receive(JSON.stringify({ jsonrpc: '2.0', ...message }));
  }

  async #receive(text: string): Promise<void> {
    const { id, ...message } = JSON.parse(text);
    if (message.method === undefined) return this.#waiting.get(id)!(message);
    this.requests.push({ id, ...message });
    try {
      const result = await this.#callbacks[message.method]!(...(message.params as never[]));
      this.#send({ id, result: result ?? null });
    } catch (error) {
      this.#send({ id, error: { message: String(error) } });
    }
  }
}

interface Argon2idRequest {
  readonly password: string;
  readonly salt: string;
  readonly memoryKiB: number;
  readonly passes: number;
  readonly parallelism: number;
}

function argon2id({ password, salt, memoryKiB, passes, parallelism }: Argon2idRequest): string {
  const message = Buffer.from(password, 'base64url');
  const nonce = Buffer.from(salt, 'base64url');
  const costs = { memory: memoryKiB, passes, parallelism };
  return argon2Sync('argon2id', { message, nonce, tagLength: 32, ...costs }).toString('base64url');
}

/** The callbacks that need no person. */
export function deviceCallbacks(fetch: Fetch, storage: Record<string, string>): Callbacks {
  return {
    argon2id,
    sleep: (ms: number) => sleep(ms),
    getItem: (name: string) => storage[name],
    setItem: (name: string, text: string) => {
      storage[name] = text;
    },
    http: async ({ url, method, headers, body }: RequestInit & { url: string }) => {
      const response = (await fetch(url, { method, headers, body } as RequestInit)) as Response;
      return {
        status: response.status,
        headers: Object.fromEntries(response.headers),
        body: await response.text(),
      };
    },
  };
}
