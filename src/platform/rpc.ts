/**
 * Calls to another thread or process. `Remote` and `serve` connect two sides of one program that trust each
 * other, and so check nothing. Protocols between programs have their own formats and bounds, and use only
 * `PendingCalls` and the errors as data.
 */
import type { EventEmitter } from 'node:events';
import type { MessagePort, Worker } from 'node:worker_threads';
import { type Code, type Evidence, HoldfastError, propertiesOf } from '#protocol/base';
import type { StreamPort } from './stream-port.ts';

/**
 * A `HoldfastError` as plain data. An error object would lose its class and properties on the way to another
 * thread or process.
 */
export interface ErrorData {
  readonly code: Code;
  readonly message: string;
  readonly evidence: Evidence;
}

export const toErrorData = ({ code, message, evidence }: HoldfastError): ErrorData => ({
  code,
  message,
  evidence,
});
export const fromErrorData = ({ code, message, evidence }: ErrorData): HoldfastError =>
  new HoldfastError(code, message, evidence);

/** Assigns an id to each call, and tracks the calls that wait for an answer. */
export class PendingCalls<T> {
  readonly #calls = new Map<number, PromiseWithResolvers<T>>();
  #nextId: number;

  constructor(firstId = 0) {
    this.#nextId = firstId;
  }

  get size(): number {
    return this.#calls.size;
  }

  /** @param send must not deliver the answer before it returns */
  add(send: (id: number) => void): { readonly id: number; readonly answer: Promise<T> } {
    const id = this.#nextId++;
    const call = Promise.withResolvers<T>();
    send(id);
    this.#calls.set(id, call);
    return { id, answer: call.promise };
  }

  /** Removes a call, for the caller to settle. @returns undefined if no such call waits */
  take(id: number): PromiseWithResolvers<T> | undefined {
    const call = this.#calls.get(id);
    this.#calls.delete(id);
    return call;
  }

  rejectAll(error: Error): void {
    for (const { reject } of this.#calls.values()) reject(error);
    this.#calls.clear();
  }
}

/** The functions that can be called remotely. Arguments and results must be plain data that can be cloned. */
export type Api = Readonly<Record<string, (...args: never[]) => unknown>>;
export type ResultOf<A extends Api, Op extends keyof A> = Promise<Awaited<ReturnType<A[Op]>>>;
type Request = { readonly id: number; readonly op: string; readonly args: never[] };
type Message<Event> =
  | { readonly event: Event }
  | { readonly id: number; readonly result: unknown }
  | { readonly id: number; readonly refused: ErrorData }
  /** Any other error, with its code if it is one of Node or OpenSSL. */
  | { readonly id: number; readonly failed: { readonly message: string; readonly code: string } };

export interface RemoteOptions<Event> {
  /** Called once if a worker thread ends by itself. @returns the error of all waiting and later calls */
  readonly onEnd?: (cause: unknown) => Error;
  readonly onEvent?: (event: Event) => void;
}

/** Calls the functions that a worker thread or a child process serves. */
export class Remote<A extends Api, Event = never> {
  readonly #port: Worker | StreamPort;
  readonly #pending = new PendingCalls<unknown>();
  #ended: Error | undefined;

  constructor(port: Worker | StreamPort, { onEnd, onEvent }: RemoteOptions<Event>) {
    this.#port = port;
    const events: EventEmitter = port;
    events.on('message', (message: Message<Event>) => {
      if ('event' in message) return onEvent?.(message.event);
      const call = this.#pending.take(message.id);
      if ('result' in message) call?.resolve(message.result);
      else if ('refused' in message) call?.reject(fromErrorData(message.refused));
      else call?.reject(Object.assign(new Error(message.failed.message), { code: message.failed.code }));
    });
    if (onEnd === undefined) return;
    const end = (cause: unknown) => this.end(this.#ended ?? onEnd(cause));
    events.on('error', end);
    events.on('exit', end);
  }

  async call<Op extends keyof A & string>(op: Op, ...args: Parameters<A[Op]>): ResultOf<A, Op> {
    if (this.#ended !== undefined) throw this.#ended;
    return this.#pending.add((id) => this.#port.postMessage({ id, op, args })).answer as ResultOf<A, Op>;
  }

  /** Fails all waiting and later calls. Call it before ending the other side on purpose. */
  end(error: Error): void {
    this.#ended ??= error;
    this.#pending.rejectAll(this.#ended);
  }
}

/**
 * Answers the calls of a `Remote`. Each begins as soon as it arrives.
 * @param around runs each call, for example to give its errors a code
 * @returns a function that sends an event
 */
export function serve<Event = never>(
  port: MessagePort | StreamPort,
  api: Api,
  around = (work: () => unknown): unknown => work(),
): (event: Event) => void {
  const answer = async ({ id, op, args }: Request): Promise<Message<Event>> => {
    try {
      return { id, result: await around(() => api[op]?.(...args)) };
    } catch (error) {
      if (error instanceof HoldfastError) return { id, refused: toErrorData(error) };
      const { message = String(error), name, code = name } = propertiesOf(error);
      return { id, failed: { message: String(message), code: String(code) } };
    }
  };
  port.on('message', async (request: Request) => port.postMessage(await answer(request)));
  return (event) => port.postMessage({ event });
}
