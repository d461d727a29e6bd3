/** Opens the target (target.ts) that a person has named. */
import { createReadStream, existsSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { fail } from '#protocol/base';
import { openDownload } from './download.ts';
import { folderTarget } from './folder.ts';
import { lazyTarget } from './lazy-target.ts';
import type { Target } from './target.ts';

/** A colon before any slash marks a remote address, as in rsync and scp. */
const ADDRESS = /^[^/]+:/;
const S3 = /^s3:\/\/([a-z0-9][a-z0-9.-]{1,61}[a-z0-9])(?:\/(.*?))?(\?deleted)?$/;

export const isS3Address = (text: string): boolean => text.startsWith('s3:');

/** Returns a name of the same target that holds in any working directory. */
export const absoluteTarget = (text: string): string => (isS3Address(text) ? text : resolve(text));

/**
 * Opens the target at a path or an `s3://` address.
 * @param text a folder, a download of the web client, `s3://BUCKET/PREFIX`, or `s3://BUCKET/PREFIX?deleted`
 *   for what the store keeps of deleted backups
 * @throws `path` for an invalid s3: address
 */
export function openTarget(text: string): Target {
  if (!ADDRESS.test(text)) return openPath(resolve(text));
  const { bucket, prefix, isDeleted } = parseAddress(text);
  return lazyTarget(async () => (await import('./s3/open-bucket.ts')).openS3(bucket, prefix, isDeleted));
}

/**
 * Parses an `s3://` address.
 * @returns a prefix that is empty or ends with a slash @throws `path`
 */
export function parseAddress(text: string): { bucket: string; prefix: string; isDeleted: boolean } {
  if (!isS3Address(text))
    return fail(
      'path',
      `${text} is an address, and Holdfast stores in folders and in s3://BUCKET/PREFIX only. Mount it, or use another program under your key (holdfast exec). For a folder of this name, write ./${text}`,
    );
  const match = S3.exec(text);
  if (match === null)
    return fail(
      'path',
      `${text} is not of the form s3://BUCKET/PREFIX, where BUCKET has 3 to 63 lower-case letters, digits, dots and hyphens`,
    );
  const prefix = (match[2] ?? '').replace(/\/+$/, '');
  return {
    bucket: match[1] as string,
    prefix: prefix === '' ? '' : `${prefix}/`,
    isDeleted: match[3] !== undefined,
  };
}

function openPath(path: string): Target {
  const found = path.endsWith('.tar') && existsSync(path) ? statSync(path) : undefined;
  if (!found?.isFile()) return folderTarget(path);
  return lazyTarget(() =>
    openDownload({
      bytes: found.size,
      atMs: found.mtimeMs,
      async *read(start, to) {
        if (start < to) yield* createReadStream(path, { start, end: to - 1, highWaterMark: 1 << 20 });
      },
    }),
  );
}
