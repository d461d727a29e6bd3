/**
 * A development server for apps' incremental backups (histories), with a folder as its bucket. It accepts any name
 * as a login and checks no signature, because everybody can log in as anyone here.
 *   POST /history, with "authorization: Bearer USER"   the SDK's own handler
 *   GET, PUT, DELETE /bucket/KEY                       as much of S3 as that handler and its devices use
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { dirname, join } from 'node:path';
import { historyHandler } from '#client/history/server';
import { readBody, readUpTo } from '#platform/http';
import { writeAtomically } from '#platform/system';
import { fail, HoldfastError } from '#protocol/base';

const BUCKET = '/bucket/';
const BATCH_BYTES_MAX = 100_000;
/** The largest object that the bucket accepts. It is more than any pack or manifest. */
const OBJECT_BYTES_MAX = 256 << 20;
/**
 * Matches a valid object key: a user's folder, a kind of object, and its name. No part begins with a dot, so
 * no key leaves the folder.
 */
const KEY = /^[\w~@-][\w.~@-]*\/[a-z]+\/([\w-][\w.-]*)?$/;

export const isForHistories = (pathname: string): boolean =>
  pathname === '/history' || pathname.startsWith(BUCKET);

/**
 * Answers a request to the history handler or to its bucket.
 * @param url the request's URL, with the origin at which the device has reached this service
 */
export async function serveHistories(request: IncomingMessage, url: URL, folder: string): Promise<Response> {
  if (url.pathname !== '/history') return serveBucket(request, url, folder);
  const bucket = {
    url: url.origin + BUCKET,
    accessKeyId: 'development',
    secretAccessKey: 'development',
    // With `isVersioned` set and no quota, the handler sends no request to the bucket.
    isVersioned: false,
  };
  const batch = new Request(url, { method: 'POST', body: await readBody(request, BATCH_BYTES_MAX) });
  const user = /^Bearer (.+)/i.exec(request.headers.authorization ?? '')?.[1];
  if (user !== undefined && user.length > 64)
    fail(
      'malformed',
      'expected "authorization: Bearer USER", with a name of at most 64 characters and not a token',
    );
  return historyHandler({ bucket, quotaBytes: Number.POSITIVE_INFINITY }).handle(batch, user);
}

async function serveBucket(request: IncomingMessage, url: URL, folder: string): Promise<Response> {
  const key = url.searchParams.get('prefix') ?? url.pathname.slice(BUCKET.length).replaceAll('%40', '@');
  if (!KEY.test(key)) fail('malformed', 'no history has an object or a prefix of this name');
  const path = join(folder, key);
  switch (key.endsWith('/') ? 'LIST' : request.method) {
    case 'LIST':
      return list(path, key);
    case 'GET':
      return read(path, request.headers.range);
    case 'PUT': {
      const tooLarge = () => new HoldfastError('too-large', `expected at most ${OBJECT_BYTES_MAX} bytes`);
      const bytes = await readUpTo(request, OBJECT_BYTES_MAX, tooLarge);
      mkdirSync(dirname(path), { recursive: true });
      writeAtomically(path, bytes);
      return new Response('');
    }
    case 'DELETE':
      rmSync(path, { force: true });
      return new Response(null, { status: 204 });
    default:
      return fail('malformed', 'expected GET, PUT or DELETE');
  }
}

function list(path: string, prefix: string): Response {
  const contents = (existsSync(path) ? readdirSync(path) : []).map(
    (name) =>
      `<Contents><Key>${prefix}${name}</Key><Size>${statSync(join(path, name)).size}</Size></Contents>`,
  );
  return new Response(
    `<ListBucketResult><IsTruncated>false</IsTruncated>${contents.join('')}</ListBucketResult>`,
  );
}

function read(path: string, range: string | undefined): Response {
  if (!existsSync(path)) return new Response('', { status: 404 });
  const bytes = readFileSync(path);
  const [, first, last] = /^bytes=(\d+)-(\d+)$/.exec(range ?? '') ?? [];
  if (first === undefined) return new Response(bytes);
  const part = bytes.subarray(Number(first), Number(last) + 1);
  return new Response(part, { status: part.length > 0 ? 206 : 416 });
}
