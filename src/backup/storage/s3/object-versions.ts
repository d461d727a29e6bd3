/**
 * Reads what an S3-compatible store still keeps after somebody deleted or replaced it, if its bucket has
 * versioning, as a bucket with object lock has. (Attack: a thief of the credentials deletes every backup, or
 * writes over it.) Holdfast writes each object once, so the oldest version of an object is the genuine one.
 */
import { ListObjectVersionsCommand, type ListObjectVersionsOutput } from '@aws-sdk/client-s3';
import { fail } from '#protocol/base';
import type { ObjectInfo, Target } from '../target.ts';
import type { S3Location } from './client.ts';
import { readObject } from './read.ts';

interface ObjectVersion extends ObjectInfo {
  readonly versionId: string | undefined;
}

export function deletedObjectsTarget(location: S3Location): Target {
  const refuse = async (): Promise<never> =>
    fail('path', 'the view of deleted backups is read-only: leave out ?deleted');
  return {
    check: refuse,
    write: refuse,
    remove: refuse,

    async *read(name, from) {
      const found = (await oldestVersions(location, name)).get(name);
      if (found === undefined)
        return fail(
          'path',
          `s3://${location.bucket.name}/${location.prefix}${name} does not exist, and never did`,
        );
      yield* readObject(location, name, from, found.versionId);
    },

    stat: async (name) => (await oldestVersions(location, name)).get(name),

    subfolder: (child) => deletedObjectsTarget({ ...location, prefix: `${location.prefix}${child}/` }),

    async listFolders() {
      const names = [...(await oldestVersions(location, '')).keys()].filter((name) => name.includes('/'));
      return [...new Set(names.map((name) => name.slice(0, name.indexOf('/'))))];
    },
  };
}

/**
 * Returns the oldest version of each object whose name starts with `begins`, by its name below the prefix.
 */
async function oldestVersions(
  { bucket, prefix, pageKeys }: S3Location,
  begins: string,
): Promise<ReadonlyMap<string, ObjectVersion>> {
  const found = new Map<string, ObjectVersion>();
  const input = { Bucket: bucket.name, Prefix: `${prefix}${begins}`, MaxKeys: pageKeys };
  let page: ListObjectVersionsOutput = {};
  do {
    const command = new ListObjectVersionsCommand({
      ...input,
      KeyMarker: page.NextKeyMarker,
      VersionIdMarker: page.NextVersionIdMarker,
    });
    page = await bucket.send(input.Prefix, (client, options) => client.send(command, options));
    // The versions of an object come newest first.
    for (const { Key = '', VersionId, Size, LastModified } of page.Versions ?? [])
      found.set(Key.slice(prefix.length), {
        versionId: VersionId,
        bytes: Number(Size),
        atMs: Number(LastModified),
      });
  } while (page.IsTruncated && page.NextKeyMarker);
  return found;
}
