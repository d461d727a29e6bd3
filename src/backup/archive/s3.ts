/**
 * Stores backups in an S3-compatible store (target.ts) over HTTP, with AWS Signature Version 4 (s3-request.ts). The
 * bucket is part of the path, which every compatible store accepts. Each request signs the SHA-256 of its body, so
 * the store refuses altered data even without TLS.
 *
 * The length of a stream is not known in advance. Up to one part it is a single PUT. A longer stream is a multipart
 * upload, which appears as an object only when it is complete. An upload that fails is aborted. If the process is
 * killed, the parts stay in the store, invisible but billed. The next long backup removes them when they are a week
 * old, or the bucket's lifecycle rule "abort incomplete multipart uploads" does.
 */
import { utf8 } from '../../protocol/base/bytes.ts';
import { assert, fail } from '../../protocol/base/errors.ts';
import { type Clock, systemClock } from '../../protocol/base/ports.ts';
import { type Block, blocks } from './blocks.ts';
import { refuse, send, spell, tag } from './s3-answer.ts';
import { list, readXml } from './s3-list.ts';
import { readObject } from './s3-read.ts';
import { type Answer, ask, type Body, drain, isGood, type S3Location, textOf } from './s3-request.ts';
import type { Target } from './target.ts';

/**
 * S3 allows 10,000 parts, so a backup may have 625 GiB. All parts have the same size, because some stores require it.
 * Two parts are in memory at a time.
 */
const PART_BYTES = 64 << 20;
const PARTS_MAX = 10_000;
/** Nobody can tell whether an upload is still running. With a slow line a large backup may take days. */
const ABANDONED_MS = 7 * 24 * 3600_000;

export function s3Target(location: S3Location, clock: Clock = systemClock): Target {
  return {
    async write(name, bytes, stored = () => undefined, once) {
      const parts = blocks(bytes, location.partBytes ?? PART_BYTES);
      try {
        const first = await parts.next();
        assert(!first.done, 'blocks yields at least one');
        if (first.value.last) {
          const answer = await settle(location, 'PUT', name, {}, { bytes: first.value.bytes, sent: stored, once: !!once });
          if (answer !== undefined) await drain(answer);
        } else {
          await abortAbandoned(location, name, clock());
          await upload(location, name, first.value, parts, stored, !!once);
        }
      } finally {
        await parts.return(undefined);
      }
    },

    read: (name, from) => readObject(location, name, {}, from),

    async look(name) {
      const answer = await ask(location, 'HEAD', name);
      if (!isGood(answer) && answer.statusCode !== 404) await refuse(location, name, answer);
      await drain(answer);
      if (!isGood(answer)) return undefined;
      const { 'content-length': length, 'last-modified': modified } = answer.headers;
      return { bytes: Number(length), atMs: Date.parse(String(modified)) };
    },

    locked: (untilMs) => s3Target({ ...location, lockedUntilMs: untilMs }, clock),

    within: (inside) => s3Target({ ...location, top: location.top ?? location.prefix, prefix: `${location.prefix}${inside}/` }, clock),

    async places() {
      const found = await list(location, { prefix: location.prefix, delimiter: '/' }, 'CommonPrefixes', 'Prefix');
      return found.map((prefix) => prefix.slice(location.prefix.length, -1));
    },

    async remove(inside, first) {
      const within = `${location.prefix}${inside}/`;
      const names = (await list(location, { prefix: within }, 'Contents', 'Key')).map((key) => key.slice(location.prefix.length));
      for (const name of [`${inside}/${first}`, ...names.filter((one) => one !== `${inside}/${first}`)])
        await gone(location, name, await ask(location, 'DELETE', name));
    },
  };
}

async function gone(location: S3Location, name: string, answer: Awaited<ReturnType<typeof ask>>): Promise<void> {
  if (!isGood(answer) && answer.statusCode !== 404) await refuse(location, name, answer);
  await drain(answer);
}

async function upload(
  location: S3Location,
  name: string,
  first: Block,
  rest: AsyncGenerator<Block>,
  stored: (bytes: number) => void,
  once: boolean,
): Promise<void> {
  const uploadId = tag(await textOf(location, await send(location, 'POST', name, { uploads: '' })), 'UploadId');
  if (uploadId === undefined) return fail('untrusted-answer', `${location.endpoint.host} started an upload, but returned no UploadId`);
  const abort = () => ask(location, 'DELETE', name, { uploadId }).then(drain, () => undefined);
  try {
    const parts: string[] = [];
    let underWay: Promise<void> = Promise.resolve();
    for (let part: Block | undefined = first, number = 1; part !== undefined; number += 1) {
      if (number > PARTS_MAX)
        fail('too-large', `a backup in S3 has at most ${PARTS_MAX} parts of ${location.partBytes ?? PART_BYTES} bytes`);
      const before = (number - 1) * first.bytes.length;
      const body = { bytes: part.bytes, sent: (bytes: number) => stored(before + bytes) };
      underWay = sendPart(location, name, { partNumber: String(number), uploadId }, body).then((said) => void parts.push(said));
      // Prepares the next part during the upload. If both fail, the first error is reported.
      underWay.catch(() => undefined);
      const next: IteratorResult<Block> = part.last ? { done: true, value: undefined } : await rest.next();
      await underWay;
      part = next.done ? undefined : next.value;
    }
    const list = parts.map((part, i) => `<Part><PartNumber>${i + 1}</PartNumber>${part}</Part>`).join('');
    const body = utf8(`<CompleteMultipartUpload xmlns="http://s3.amazonaws.com/doc/2006-03-01/">${list}</CompleteMultipartUpload>`);
    const completed = await settle(location, 'POST', name, { uploadId }, { bytes: body, once });
    if (completed === undefined) return await abort();
    const answer = await textOf(location, completed);
    // S3 may answer 200 before it has finished, and then report a failure in the body (CompleteMultipartUpload,
    // "Processing of a request").
    if (tag(answer, 'ETag') === undefined)
      fail('untrusted-answer', `${location.endpoint.host} did not complete the upload: ${spell(answer)}`);
  } catch (error) {
    await abort();
    throw error;
  }
}

/** Finds uploads of this name in all versions. Does nothing if the credentials do not allow it. */
async function abortAbandoned(location: S3Location, name: string, nowMs: number): Promise<void> {
  const top = location.top ?? location.prefix;
  const answer = await ask(location, 'GET', undefined, { uploads: '', prefix: top });
  if (!isGood(answer)) return drain(answer);
  for (const [, upload = ''] of (await textOf(location, answer)).matchAll(/<Upload>(.*?)<\/Upload>/gs)) {
    const [uploadId, begun] = [tag(upload, 'UploadId'), Date.parse(tag(upload, 'Initiated') ?? '')];
    const key = readXml(tag(upload, 'Key') ?? '').slice(top.length);
    if (!`/${key}`.endsWith(`/${name}`) || uploadId === undefined || !(nowMs - begun > ABANDONED_MS)) continue;
    await drain(await ask({ ...location, prefix: top }, 'DELETE', key, { uploadId }));
  }
}

/** @returns the part's entry in the request that completes the upload */
async function sendPart(location: S3Location, name: string, query: Parameters<typeof ask>[3], body: Body): Promise<string> {
  const answer = await send(location, 'PUT', name, query, body);
  await drain(answer);
  const { etag, 'x-amz-checksum-sha256': digest } = answer.headers;
  const checksum = location.lockedUntilMs !== undefined && digest ? `<ChecksumSHA256>${digest}</ChecksumSHA256>` : '';
  return typeof etag === 'string'
    ? `<ETag>${etag}</ETag>${checksum}`
    : fail('untrusted-answer', `${location.endpoint.host} accepted a part, but returned no ETag`);
}

/** What a store answers if it does not know conditional writes. */
const UNCONDITIONAL: ReadonlySet<number> = new Set([400, 501]);

/**
 * Sends the request that makes an object appear. With `once` the store refuses if there is one already
 * ("If-None-Match: *"). If an earlier answer was lost, the existing object is ours. Otherwise reading the version back
 * shows the difference (version.ts).
 */
async function settle(...[location, method, name, query, body]: Parameters<typeof send>): Promise<Answer | undefined> {
  if (!body?.once) return send(location, method, name, query, body);
  const answer = await ask(location, method, name, query, body);
  if (!UNCONDITIONAL.has(answer.statusCode) && answer.statusCode !== 412)
    return isGood(answer) ? answer : refuse(location, name ?? '', answer);
  await drain(answer);
  return answer.statusCode === 412 ? undefined : send(location, method, name, query, { ...body, once: false });
}
