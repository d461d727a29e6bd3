/**
 * Stores backups in an S3-compatible store (storage/target.ts), with the AWS SDK. Each request signs the
 * SHA-256 of its body, so the store refuses altered data even without TLS. The SDK is large: load this file
 * only when it is needed (storage/lazy-target.ts).
 */
import { DeleteObjectCommand, ListObjectsV2Command, type ListObjectsV2Output } from '@aws-sdk/client-s3';
import { type Clock, systemClock } from '#protocol/base';
import type { Target } from '../target.ts';
import type { S3Location } from './client.ts';
import { unlessStatus } from './errors.ts';
import { requireLocked, requireLockingBucket } from './object-lock.ts';
import { headObject, readObject } from './read.ts';
import { partBytesFor, upload } from './upload.ts';

export function s3Target(location: S3Location, clock: Clock = systemClock): Required<Omit<Target, 'folder'>> {
  const { bucket, prefix } = location;
  return {
    check: () => bucket.requireCredentials(),

    async write(name, bytes, stored = () => undefined) {
      await requireLockingBucket(location);
      await upload({ location, name, stored }, bytes, clock());
      await requireLocked(location, name);
    },

    read: (name, from) => readObject(location, name, from),

    async stat(name) {
      const head = await headObject(location, name);
      return head && { bytes: Number(head.ContentLength), atMs: Number(head.LastModified) };
    },

    locked: (untilMs) => s3Target({ ...location, lockedUntilMs: untilMs }, clock),

    sized: (bytes) => s3Target({ ...location, partBytes: partBytesFor(location, bytes) }, clock),

    subfolder: (child) =>
      s3Target({ ...location, top: location.top ?? prefix, prefix: `${prefix}${child}/` }, clock),

    async listFolders() {
      const found = (await list(location, prefix, '/')).flatMap(({ CommonPrefixes = [] }) => CommonPrefixes);
      return found.map(({ Prefix = '' }) => Prefix.slice(prefix.length, -1));
    },

    async remove(child, first) {
      const within = `${prefix}${child}/`;
      const found = (await list(location, within)).flatMap(({ Contents = [] }) =>
        Contents.map(({ Key = '' }) => Key),
      );
      let isHidden = false;
      for (const Key of new Set([`${within}${first}`, ...found.filter((key) => key.startsWith(within))])) {
        const command = new DeleteObjectCommand({ Bucket: bucket.name, Key });
        const deleted = await bucket
          .send(Key, (client, options) => client.send(command, options))
          .catch(unlessStatus(404));
        isHidden ||= deleted?.DeleteMarker === true;
      }
      return isHidden ? 'hidden' : undefined;
    },
  };
}

/** Returns all pages of a listing. */
export async function list(
  { bucket, pageKeys }: S3Location,
  Prefix: string,
  Delimiter?: string,
): Promise<readonly ListObjectsV2Output[]> {
  const pages: ListObjectsV2Output[] = [];
  let ContinuationToken: string | undefined;
  do {
    const command = new ListObjectsV2Command({
      Bucket: bucket.name,
      Prefix,
      Delimiter,
      MaxKeys: pageKeys,
      ContinuationToken,
    });
    const page = await bucket.send(Prefix, (client, options) => client.send(command, options));
    pages.push(page);
    ContinuationToken = page.IsTruncated ? page.NextContinuationToken : undefined;
  } while (ContinuationToken);
  return pages;
}
