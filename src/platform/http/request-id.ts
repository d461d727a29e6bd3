/**
 * Keeps the id of a request (codec/request-id.ts) while it is served, to log it and to forward it to other nodes.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { IncomingMessage } from 'node:http';
import { newRequestId, REQUEST_ID_HEADER, requestIdIn } from '#protocol/api';

const served = new AsyncLocalStorage<string>();

/** Runs `serve` with the request's id as the current one. */
export function withRequestId<T>({ headers }: IncomingMessage, serve: () => T): T {
  return withTraceparent(String(headers[REQUEST_ID_HEADER] ?? ''), serve);
}

/** Like `withRequestId`, for a request that came over a stream and so has no headers. */
export function withTraceparent<T>(traceparent: string, serve: () => T): T {
  return served.run(requestIdIn(traceparent) ?? newRequestId(), serve);
}

/** @returns undefined outside of a request */
export const requestId = (): string | undefined => served.getStore();
