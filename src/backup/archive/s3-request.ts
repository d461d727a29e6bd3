/**
 * Signed requests to an S3-compatible store, for s3.ts. It repeats failed requests if that is safe. The command sends
 * them with s3-http.ts and the web client with `fetch`, so this file must not use Node APIs.
 */
import { AwsV4Signer } from 'aws4fetch';
import { concatBytes, toHex } from '../../protocol/base/bytes.ts';
import { fail } from '../../protocol/base/errors.ts';
import type { S3Settings, Settings } from './s3-settings.ts';

const TRIES_MAX = 4;
const PAUSE_MS = 500;
/** Maximum length of a document that is read whole. */
const DOCUMENT_BYTES_MAX = 65_536;

export interface S3Location extends S3Settings {
  readonly bucket: string;
  /** Empty, or ends with a slash. */
  readonly prefix: string;
  /** The prefix of the whole target, if this is a place inside it. */
  readonly top?: string;
  /** For tests. S3 requires at least 5 MiB. */
  readonly partBytes?: number;
  /** For tests. */
  readonly pageKeys?: number;
  readonly exchange: Exchange;
  /** Returns the credentials for the next request, if they may change. */
  readonly current?: Settings;
  /** Until this time, the store lets nobody delete or change the written objects (S3 Object Lock). */
  readonly lockedUntilMs?: number;
}

type Method = 'GET' | 'HEAD' | 'PUT' | 'POST' | 'DELETE';
type Query = Readonly<Record<string, string>>;

export interface Answer {
  readonly statusCode: number;
  /** Names are in lower case. */
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly body: AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
  /** Discards the body. */
  drain(): Promise<void>;
}

/** Sends one request. Rejects if the connection breaks or stalls. */
export type Exchange = (
  url: string,
  request: { readonly method: Method; readonly headers: Readonly<Record<string, string>>; readonly body?: Body },
) => Promise<Answer>;

export const isGood = ({ statusCode }: Answer): boolean => statusCode >= 200 && statusCode < 300;

/** Discards the body, so that the connection can serve the next request. */
export const drain = (answer: Answer): Promise<void> => answer.drain();

export interface Body {
  readonly bytes: Uint8Array;
  /** Called with the number of bytes sent so far. If it throws, the request ends and is not repeated. */
  readonly sent?: (bytes: number) => void;
  /** Asks the store to refuse if the object exists. */
  readonly once?: boolean;
}

/**
 * Sends a request. It may repeat any request. At worst the first answer was lost. Then a second upload begins, and
 * the lifecycle rule removes the first. Or a completed upload is reported as failed, and the new backup is in place.
 * @param name undefined for requests about the bucket
 * @param from the first byte of an object to read
 * @throws `unreachable`
 */
export async function ask(
  location: S3Location,
  method: Method,
  name: string | undefined,
  query: Query = {},
  body?: Body,
  from = 0,
): Promise<Answer> {
  const ended: unknown[] = [];
  const sent = (bytes: number): void => {
    try {
      body?.sent?.(bytes);
    } catch (error) {
      ended.push(error);
      throw error;
    }
  };
  for (let tries = 1; ; tries += 1) {
    const answer = await once(location, method, name, query, body && { ...body, sent }, from).catch((cause: unknown) => {
      if (ended.length > 0) throw ended[0];
      if (tries < TRIES_MAX) return undefined;
      return fail('unreachable', `${location.endpoint.host} cannot be reached, or does not answer`, {}, cause);
    });
    if (answer !== undefined && (tries >= TRIES_MAX || (answer.statusCode < 500 && answer.statusCode !== 429))) return answer;
    if (answer !== undefined) await drain(answer).catch(() => undefined);
    await new Promise((done) => setTimeout(done, PAUSE_MS * 2 ** (tries - 1)));
  }
}

async function once(
  location: S3Location,
  method: Method,
  name: string | undefined,
  query: Query,
  body: Body | undefined,
  from: number,
): Promise<Answer> {
  const { url, headers } = await signed(location, method, name, query, body);
  const range = from === 0 ? {} : { range: `bytes=${from}-` };
  return location.exchange(url.href, { method, headers: { ...headers, ...range }, ...(body && { body }) });
}

/** Returns the body of an answer as a stream. @throws `unreachable` if the connection breaks */
export async function* bytesOf(location: S3Location, { body }: Answer): AsyncGenerator<Uint8Array> {
  try {
    yield* body;
  } catch (cause) {
    fail('unreachable', `${location.endpoint.host} stopped in the middle of an answer`, {}, cause);
  }
}

/** Reads a whole document, and cuts it if it is longer than any document of S3. */
export async function textOf(location: S3Location, answer: Answer): Promise<string> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of bytesOf(location, answer)) {
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes > DOCUMENT_BYTES_MAX) break;
  }
  return new TextDecoder().decode(concatBytes(...chunks).subarray(0, DOCUMENT_BYTES_MAX));
}

async function signed(location: S3Location, method: string, name: string | undefined, query: Query, body: Body | undefined) {
  const url = new URL(location.endpoint);
  const object = name === undefined ? '' : `/${location.prefix}${name}`;
  url.pathname = `/${location.bucket}${object.split('/').map(encodeURIComponent).join('/')}`;
  url.search = new URLSearchParams(query).toString();
  const { accessKeyId, region, secretAccessKey, sessionToken } = location.current?.() ?? location;
  const digest = new Uint8Array(await crypto.subtle.digest('SHA-256', (body?.bytes ?? new Uint8Array()) as BufferSource));
  const signer = new AwsV4Signer({
    method,
    url: url.href,
    headers: {
      'x-amz-content-sha256': toHex(digest),
      ...(body?.once && { 'if-none-match': '*' }),
      ...lockHeaders(location, method, query, digest),
    },
    service: 's3',
    region,
    accessKeyId,
    secretAccessKey: secretAccessKey.reveal(),
    ...(sessionToken === undefined ? {} : { sessionToken: sessionToken.reveal() }),
  });
  const { url: signedUrl, headers } = await signer.sign();
  return { url: signedUrl, headers: Object.fromEntries(headers) };
}

/** S3 locks only what comes with a checksum: an object, or an upload and each of its parts. */
function lockHeaders({ lockedUntilMs }: S3Location, method: string, query: Query, digest: Uint8Array): Record<string, string> {
  const [begins, isPart] = ['uploads' in query && method === 'POST', 'partNumber' in query];
  if (lockedUntilMs === undefined || !(begins || method === 'PUT')) return {};
  const checksum: Record<string, string> = begins
    ? { 'x-amz-checksum-algorithm': 'SHA256' }
    : { 'x-amz-checksum-sha256': btoa(String.fromCharCode(...digest)) };
  if (isPart) return checksum;
  const until = new Date(lockedUntilMs).toISOString();
  return { ...checksum, 'x-amz-object-lock-mode': 'COMPLIANCE', 'x-amz-object-lock-retain-until-date': until };
}
