/** The SDK as one script for JavaScriptCore, QuickJS and other bare engines. It defines `Holdfast.receive`. */
import './globals.ts';
import { fail, HoldfastError } from '#protocol/base';
import { isRetryable } from '../../vault/transport/retryable.ts';
import { CallbackError, type CallParams, callByHandle } from './handles.ts';
import { host, type Reply, send, takeReply } from './host.ts';

interface Request {
  readonly id: unknown;
  readonly method: string;
  readonly params?: unknown[] | CallParams;
}

/** JSON-RPC 2.0, section 5.1: the range for errors of an implementation. */
const SERVER_ERROR = -32_000;

const running = new Map<unknown, AbortController>();

function callbackBehind(error: unknown): number | undefined {
  if (error instanceof CallbackError) return error.callback;
  return error instanceof Error ? callbackBehind(error.cause) : undefined;
}

function dataOf(error: unknown): object {
  const known = error instanceof HoldfastError ? { code: error.code, evidence: error.evidence } : undefined;
  return { ...known, isRetryable: isRetryable(error), callback: callbackBehind(error) };
}

async function serve({ id, method, params }: Request): Promise<void> {
  const controller = new AbortController();
  running.set(id, controller);
  try {
    if (host().version !== 2) fail('configuration', 'this script needs a holdfastHost with "version": 2');
    const result = await callByHandle(method, (params ?? {}) as CallParams, controller);
    send({ id, result: result ?? null });
  } catch (error) {
    const message = error instanceof Error ? error.message : `${error}`;
    send({ id, error: { code: SERVER_ERROR, message, data: dataOf(error) } });
  }
  running.delete(id);
}

function receive(text: string, payload?: Uint8Array | null): void {
  const message = JSON.parse(text) as Request | Reply;
  if (!('method' in message)) return takeReply(message, payload ?? undefined);
  if (message.method !== 'abort') return void serve(message);
  running.get((message.params as unknown[] | undefined)?.[0])?.abort();
}

Object.assign(globalThis, { Holdfast: { receive } });
