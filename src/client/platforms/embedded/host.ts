/**
 * Declares the functions that the host (a native app) provides, and sends it requests in JSON-RPC 2.0
 * (docs/spec/embedded.md).
 */
import type { NativePrimitives } from '../mobile/platform.ts';

export type FileFunctions = Readonly<Record<string, (...args: unknown[]) => unknown>>;

interface Host {
  readonly version: number;
  /** Returns bytes from the system's secure random number generator. */
  random(length: number): Uint8Array;
  /** Delivers a message to the host. The host must not call `receive` before this call has returned. */
  send(message: string, payload?: Uint8Array): void;
  readonly primitives?: NativePrimitives;
  readonly files?: FileFunctions;
}

declare const holdfastHost: Host;

export const host = (): Host => holdfastHost;

export interface Reply {
  readonly id: number;
  readonly result?: unknown;
  readonly error?: { readonly message?: string };
}

export interface Answer<T> {
  readonly result: T;
  readonly payload: Uint8Array | undefined;
}

export interface Request<T> {
  /** Rejects if the host answers with an error. It stays pending after `abort`. */
  readonly answer: Promise<Answer<T>>;
  /** Resolves once the host has stopped its work. */
  abort(): Promise<void>;
}

const waiting = new Map<number, (reply: Reply, payload: Uint8Array | undefined) => void>();
let lastId = 0;

/** Escapes all non-ASCII characters, because JNI and some shells corrupt them. */
const toAscii = (json: string): string =>
  json.replace(/[^ -~]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);

export function send(message: object, payload?: Uint8Array): void {
  const text = toAscii(JSON.stringify({ jsonrpc: '2.0', ...message }));
  // Omit an absent payload instead of passing undefined, because some native bridges check the argument count.
  if (payload === undefined) holdfastHost.send(text);
  else holdfastHost.send(text, payload);
}

export function request<T>(method: string, params: readonly unknown[], payload?: Uint8Array): Request<T> {
  lastId += 1;
  const id = lastId;
  const answer = new Promise<Answer<T>>((resolve, reject) => {
    waiting.set(id, ({ result, error }, bytes) =>
      error ? reject(new Error(error.message)) : resolve({ result: result as T, payload: bytes }),
    );
    send({ id, method, params }, payload);
  });
  return { answer, abort: () => abortRequest(id) };
}

async function abortRequest(id: number): Promise<void> {
  if (waiting.delete(id)) await ask('abort', id).catch(() => undefined);
}

/**
 * Sends a request to the host, and returns its result.
 * @throws the error that the host answers with
 */
export async function ask<T>(method: string, ...params: readonly unknown[]): Promise<T> {
  return (await request<T>(method, params).answer).result;
}

export function takeReply(reply: Reply, payload: Uint8Array | undefined): void {
  waiting.get(reply.id)?.(reply, payload);
  waiting.delete(reply.id);
}
