/**
 * The HTTP helpers that all listeners share: the mapping from errors to responses, and the body parsers. Errors are
 * sent as {error: {code, message, evidence, next}}. An error without a code is a bug, and the answer says no more
 * than that.
 */
import type { IncomingMessage } from 'node:http';
import express, { type ErrorRequestHandler, type RequestHandler } from 'express';
import type { errorBody } from '#protocol/api';
import { codes, fromUtf8, HoldfastError } from '#protocol/base';
import type { Input } from '#protocol/schema';
import { stackOf } from '../terminal/report.ts';

const TOO_LARGE = 'the body is larger than this path allows';

/** A logger for the operator. Nothing written to it appears in a response. */
export interface Diagnostics {
  readonly info: (fields: object, message: string) => void;
  readonly warn: (fields: object, message: string) => void;
  readonly error: (fields: object, message: string) => void;
}

/**
 * Reads a JSON body of at most `bytesMax` bytes. Refuses compressed bodies. (Attack: a zip bomb.) They would
 * gain little anyway, because most of the content is random.
 */
export function jsonBody(bytesMax: number): RequestHandler[] {
  return [limited(bytesMax, express.json({ limit: bytesMax, inflate: false, strict: false, type: isJson }))];
}

/** As `jsonBody`, for text of any content type. */
export function textBody(bytesMax: number): RequestHandler[] {
  return [
    limited(bytesMax, express.raw({ limit: bytesMax, inflate: false, type: () => true })),
    (request, _, next) => {
      request.body = fromUtf8(Buffer.isBuffer(request.body) ? request.body : new Uint8Array());
      next();
    },
  ];
}

/** Refuses a body as soon as it is known to be too long. Express's parsers would wait for its end. */
function limited(bytesMax: number, parse: RequestHandler): RequestHandler {
  const tooLarge = () => new HoldfastError('too-large', TOO_LARGE, { bytesMax });
  return (request, response, next) => {
    if (Number(request.headers['content-length'] ?? 0) > bytesMax) throw tooLarge();
    let bytes = 0;
    let isDone = false;
    const finish = (error?: unknown): void => {
      if (isDone) return;
      isDone = true;
      next(error);
    };
    parse(request, response, finish);
    request.on('data', ({ length }: Buffer) => {
      bytes += length;
      if (bytes > bytesMax && !isDone) finish(tooLarge());
    });
  };
}

/**
 * Whether the content type is JSON in UTF-8 (RFC 8259, section 8.1). With another character set, a filter in
 * front could read the same bytes as a different text.
 */
export function isJson({ headers }: IncomingMessage): boolean {
  return /^application\/json(; ?charset=utf-8)?$/i.test(headers['content-type'] ?? '');
}

/** Answers every path and method that is not a route. */
export const notFoundHandler: RequestHandler = (request) => {
  throw new HoldfastError('not-found', `there is no ${request.method} on this path`);
};

/**
 * The error handler. Register it last. It does not log requests shed in an overload, because metrics count them.
 */
export function errorHandler(logger: Diagnostics): ErrorRequestHandler {
  return (thrown: unknown, { method, path }, response, next) => {
    // Use `secondsLeft` only from `overloaded`. In other errors it may be negative, or mean something else.
    const seconds =
      thrown instanceof HoldfastError && thrown.code === 'overloaded' && thrown.evidence['secondsLeft'];
    const isShed = typeof seconds === 'number';
    const { http, body } = errorResponse(thrown, isShed ? undefined : logger, method, path);
    if (response.headersSent) return next(thrown);
    if (isShed) response.setHeader('retry-after', seconds);
    response.status(http).json(body);
  };
}

/** Writes the error to the log, and returns the answer. */
export function errorResponse(
  thrown: unknown,
  logger: Diagnostics | undefined,
  method: string,
  path: string,
): { readonly http: number; readonly body: Input<typeof errorBody> } {
  const error = toHoldfastError(thrown);
  const what = { code: error.code, operation: `${method} ${path.slice(0, 64)}`, evidence: error.evidence };
  if (error.code !== 'alarm') logger?.info(what, error.message);
  else
    logger?.error(
      { ...what, bug: thrown instanceof HoldfastError ? undefined : stackOf(thrown) },
      error.message,
    );
  const { http, next } = codes[error.code];
  return {
    http,
    body: { error: { code: error.code, message: error.message, evidence: error.evidence, next } },
  };
}

/** The error codes for running out of file descriptors, memory or disk space. */
const EXHAUSTED: ReadonlySet<string> = new Set(['EMFILE', 'ENFILE', 'ENOMEM', 'ENOBUFS', 'ENOSPC', 'EDQUOT']);

function toHoldfastError(thrown: unknown): HoldfastError {
  if (thrown instanceof HoldfastError) return thrown;
  const { type, status, code, syscall } = thrown as {
    type?: unknown;
    status?: unknown;
  } & NodeJS.ErrnoException;
  if (syscall !== undefined && EXHAUSTED.has(code ?? ''))
    return new HoldfastError(
      'overloaded',
      'this server has run out of file descriptors, memory or disk space',
      { code: `${code}` },
    );
  // Errors of body-parser. Their messages may repeat the body, so replace them with our own.
  if (type === 'entity.too.large') return new HoldfastError('too-large', TOO_LARGE);
  if (type === 'encoding.unsupported')
    return new HoldfastError('malformed', 'compressed bodies are not accepted');
  if (typeof status === 'number' && status < 500)
    return new HoldfastError('malformed', 'the body is not JSON, or the path not well-formed');
  return new HoldfastError('alarm', 'an error of this program: the operator finds it in the trace');
}
