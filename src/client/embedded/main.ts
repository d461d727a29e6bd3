/** The SDK as one script for JavaScriptCore, QuickJS and other bare engines. It defines `Holdfast.receive`. */
import './globals.ts';
import { HoldfastError } from '#protocol/base';
import { type Reply, send, takeReply } from './host.ts';
import { perform } from './methods.ts';

interface Request {
  readonly id: unknown;
  readonly method: string;
  readonly params?: readonly unknown[];
}

/** JSON-RPC 2.0, section 5.1: the range for errors of an implementation. */
const SERVER_ERROR = -32_000;

const running = new Map<unknown, AbortController>();

async function serve({ id, method, params = [] }: Request): Promise<void> {
  const abort = new AbortController();
  running.set(id, abort);
  try {
    send({ id, result: await perform(method, params, { signal: abort.signal }) });
  } catch (error) {
    const data = error instanceof HoldfastError && { data: { code: error.code, evidence: error.evidence } };
    send({
      id,
      error: { code: SERVER_ERROR, message: error instanceof Error ? error.message : `${error}`, ...data },
    });
  }
  running.delete(id);
}

function receive(text: string): void {
  const message = JSON.parse(text) as Request | Reply;
  if (!('method' in message)) takeReply(message);
  else if (message.method === 'abort') running.get(message.params?.[0])?.abort();
  else void serve(message);
}

Object.assign(globalThis, { Holdfast: { receive } });
