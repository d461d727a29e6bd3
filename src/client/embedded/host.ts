/** The two functions of a native app, and requests to it in JSON-RPC 2.0 (docs/integrate/native.md). */

interface Host {
  /** @returns strong random bytes in hex */
  random(length: number): string;
  /** Takes a message. The host must not call `receive` before this has returned. */
  send(message: string): void;
}

declare const holdfastHost: Host;

export interface Reply {
  readonly id: number;
  readonly result?: unknown;
  readonly error?: { readonly message?: string };
}

const waiting = new Map<number, (reply: Reply) => void>();
let lastId = 0;

export const randomHex = (length: number): string => holdfastHost.random(length);

export const send = (message: object): void =>
  holdfastHost.send(JSON.stringify({ jsonrpc: '2.0', ...message }));

/** @throws what the host answers as an error */
export function ask<T>(method: string, ...params: readonly unknown[]): Promise<T> {
  lastId += 1;
  const id = lastId;
  return new Promise((resolve, reject) => {
    waiting.set(id, ({ result, error }) => (error ? reject(new Error(error.message)) : resolve(result as T)));
    send({ id, method, params });
  });
}

export function takeReply(reply: Reply): void {
  waiting.get(reply.id)?.(reply);
  waiting.delete(reply.id);
}
