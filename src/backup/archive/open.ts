/** Opens the target (target.ts) that a person has named. */
import { resolve } from 'node:path';
import { fail } from '../../protocol/base/errors.ts';
import { folderTarget } from './folder.ts';
import { s3Target } from './s3.ts';
import { overHttp } from './s3-http.ts';
import { keptTarget } from './s3-kept.ts';
import { lasting, type Settings, s3Settings } from './s3-settings.ts';
import type { Target } from './target.ts';

/** A colon before any slash marks a remote address, as in rsync and scp. */
const ADDRESS = /^[^/]+:/;
const S3 = /^s3:\/\/([a-z0-9][a-z0-9.-]{1,61}[a-z0-9])(?:\/(.*?))?(\?deleted)?$/;

/**
 * @param spelled a path, or `s3://BUCKET/PREFIX`, or `s3://BUCKET/PREFIX?deleted` for what the store keeps of deleted
 *   backups
 * @param settings returns the credentials for S3
 * @throws `path` for an invalid s3: address; `configuration` if there are no credentials
 */
export function openTarget(spelled: string, settings: Settings = s3Settings): Target {
  if (!ADDRESS.test(spelled)) return folderTarget(resolve(spelled));
  if (!spelled.startsWith('s3:'))
    return fail(
      'path',
      `${spelled} is an address, and Holdfast stores in folders and in s3://BUCKET/PREFIX only. Mount it, or use another program under your key (holdfast exec). For a folder of this name, write ./${spelled}`,
    );
  const match = S3.exec(spelled);
  if (match === null)
    return fail(
      'path',
      `${spelled} is not of the form s3://BUCKET/PREFIX, where BUCKET has 3 to 63 lower-case letters, digits, dots and hyphens`,
    );
  const prefix = (match[2] ?? '').replace(/\/+$/, '');
  const current = lasting(settings);
  const place = { ...current(), current, exchange: overHttp(), bucket: match[1] as string, prefix: prefix === '' ? '' : `${prefix}/` };
  return match[3] === undefined ? s3Target(place) : keptTarget(place);
}
