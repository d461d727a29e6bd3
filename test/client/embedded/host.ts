/** A host, written from docs/spec/embedded.md. Its engine is an empty context of V8. */
import { randomBytes } from 'node:crypto';
import { fsyncSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { constants, createContext, runInContext, Script } from 'node:vm';
import { bundleEmbedded } from '../../../scripts/packages/embedded.ts';
import type { Argon2id, Fetch } from '../../../src/client/index.ts';
import { nativeArgon2id } from '../../../src/client/platforms/node/argon2id.ts';
import { files, primitives, withFile } from './native.ts';

type Json = ReturnType<typeof JSON.parse>;

export interface HostOptions {
  readonly fetch: Fetch;
  readonly argon2id?: Argon2id | undefined;
  readonly clock?: () => number;
  /** Replaces members of `holdfastHost`. */
  readonly members?: object;
  /** Sees each call of `files`, and each sync. It may throw. */
  readonly onFile?: (name: string, path: string) => void;
}

export interface Remote {
  call(method: string, args?: object, signal?: AbortSignal): Promise<Json>;
  create(method: string, args: object, signal?: AbortSignal): Promise<Remote>;
}

const script = new Script(bundleEmbedded(join(import.meta.dirname, '../../..')));

export class Host {
  readonly root = this.#remote(undefined);
  /** The script's requests whose work goes on. */
  readonly open = new Map<number, { method: string; controller: AbortController; ended: Promise<unknown> }>();
  readonly #options: HostOptions;
  readonly #engine: Json;
  readonly #waiting = new Map<number, PromiseWithResolvers<Json>>();
  readonly #callbacks: ((value: Json, signal: AbortSignal) => unknown)[] = [];
  readonly #thrown = new Map<number, unknown>();
  #lastId = 0;

  constructor(options: HostOptions) {
    this.#options = options;
    const context = createContext(constants.DONT_CONTEXTIFY);
    this.#engine = runInContext('globalThis', context);
    this.#engine.Date.now = options.clock ?? Date.now;
    this.#engine.holdfastHost = {
      version: 2,
      ...this.#bridge({ random: randomBytes }),
      send: (text: string, payload?: Uint8Array) =>
        void setImmediate(this.#receive, JSON.parse(text), payload && Buffer.from(payload)),
      primitives: this.#bridge(primitives),
      files: this.#bridge(files, options.onFile),
      ...options.members,
    };
    script.runInContext(context);
  }

  /** The engine has classes of its own for bytes and errors. */
  #bridge(functions: object, observe?: HostOptions['onFile']): object {
    const wrap =
      (name: string, native: Json) =>
      (...args: Json[]) => {
        try {
          observe?.(name, args[0]);
          const result = native(...args);
          return result instanceof Uint8Array ? new this.#engine.Uint8Array(result) : result;
        } catch (error) {
          throw new this.#engine.Error((error as Error).message);
        }
      };
    return Object.fromEntries(Object.entries(functions).map(([name, native]) => [name, wrap(name, native)]));
  }

  #remote(target: number | undefined): Remote {
    return {
      call: (method, args, signal) => this.call(method, { target, args }, signal),
      create: async (method, args, signal) => {
        const handle = ++this.#lastId;
        await this.call(method, { target, handle, args }, signal);
        return this.#remote(handle);
      },
    };
  }

  call(method: string, params: object, signal?: AbortSignal): Promise<Json> {
    const id = ++this.#lastId;
    const answer = Promise.withResolvers<Json>();
    this.#waiting.set(id, answer);
    signal?.addEventListener('abort', () =>
      setImmediate(() => this.#send({ method: 'abort', params: [id] })),
    );
    this.#send({ id, method, params });
    return answer.promise;
  }

  #send(message: object, payload?: ArrayBuffer): void {
    const text = JSON.stringify({ jsonrpc: '2.0', ...message }, (_, value) =>
      typeof value === 'function' ? this.#callbacks.push(value) - 1 : value,
    );
    this.#engine.Holdfast.receive(text, payload && new this.#engine.Uint8Array(payload));
  }

  readonly #receive = ({ id, method, params, result, error }: Json, payload?: Buffer): void => {
    if (method === undefined) {
      const { resolve, reject } = this.#waiting.get(id)!;
      if (error === undefined) return resolve(result);
      const cause = this.#thrown.get(error.data.callback);
      return reject(
        cause && !error.data.code ? cause : Object.assign(new Error(error.message, { cause }), error.data),
      );
    }
    const controller = new AbortController();
    const ended = this.#answer(method, params, payload, controller.signal)
      .finally(() => this.open.delete(id))
      .then(
        ([value = null, body]) => this.#send({ id, result: value }, body),
        ({ message }) => this.#send({ id, error: { message } }),
      );
    this.open.set(id, { method, controller, ended });
  };

  async #answer(
    method: string,
    [first, second]: Json[],
    body: Buffer | undefined,
    signal: AbortSignal,
  ): Promise<[unknown?, ArrayBuffer?]> {
    const { fetch, argon2id = nativeArgon2id, onFile } = this.#options;
    switch (method) {
      case 'fetch': {
        const { url, headers } = first;
        const init = { method: first.method, headers, body, signal, redirect: 'manual' } as RequestInit;
        const response = (await fetch(url, init)) as Response;
        return [
          { status: response.status, headers: Object.fromEntries(response.headers) },
          await response.arrayBuffer(),
        ];
      }
      case 'argon2id': {
        const [password, salt] = [first.password, first.salt].map((text) => Buffer.from(text, 'base64url'));
        return [Buffer.from(await argon2id(password!, salt!, first)).toString('base64url')];
      }
      case 'syncFile':
        onFile?.('sync', first);
        return [withFile(first, 'r', fsyncSync)];
      case 'sleep':
        return [await sleep(first, null, { signal })];
      case 'callback':
        try {
          return [await this.#callbacks[first]!(second, signal)];
        } catch (error) {
          this.#thrown.set(first, error);
          throw new Error((error as Error).name);
        }
      case 'abort':
        this.open.get(first)?.controller.abort();
        return [await this.open.get(first)?.ended];
      default:
        throw new Error(`there is no request ${method}`);
    }
  }
}
