/**
 * Reads what an S3-compatible store still keeps after somebody deleted or replaced it, if its bucket has versioning, as
 * a bucket with object lock has. (Attack: a thief of the credentials deletes every backup, or writes over it.) Holdfast
 * writes each object once, so the oldest version of an object is the genuine one.
 */
import { fail } from '../../protocol/base/errors.ts';
import { tag } from './s3-answer.ts';
import { pages, readXml } from './s3-list.ts';
import { readObject } from './s3-read.ts';
import type { S3Location } from './s3-request.ts';
import type { Stored, Target } from './target.ts';

interface Kept extends Stored {
  /** Relative to the location's prefix. */
  readonly name: string;
  readonly versionId: string;
}

export function keptTarget(location: S3Location): Target {
  const refuse = async (): Promise<never> => fail('path', 'the view of deleted backups is read-only: leave out ?deleted');
  return {
    write: refuse,
    remove: refuse,

    async *read(name, from) {
      const found = (await keptIn(location, name)).get(name);
      if (found === undefined) return fail('path', `s3://${location.bucket}/${location.prefix}${name} does not exist, and never did`);
      yield* readObject(location, name, { versionId: found.versionId }, from);
    },

    look: async (name) => (await keptIn(location, name)).get(name),

    within: (inside) => keptTarget({ ...location, prefix: `${location.prefix}${inside}/` }),

    async places() {
      const names = [...(await keptIn(location, '')).keys()].filter((name) => name.includes('/'));
      return [...new Set(names.map((name) => name.slice(0, name.indexOf('/'))))];
    },
  };
}

/** Returns the oldest version of each object whose name starts with `begins`. */
async function keptIn(location: S3Location, begins: string): Promise<ReadonlyMap<string, Kept>> {
  const found = new Map<string, Kept>();
  const query = { versions: '', prefix: `${location.prefix}${begins}` };
  for await (const page of pages(location, query, { 'key-marker': 'NextKeyMarker', 'version-id-marker': 'NextVersionIdMarker' })) {
    // The versions of an object come newest first.
    for (const [, one = ''] of page.matchAll(/<Version>(.*?)<\/Version>/gs)) {
      const name = readXml(tag(one, 'Key') ?? '').slice(location.prefix.length);
      const stored = { bytes: Number(tag(one, 'Size')), atMs: Date.parse(tag(one, 'LastModified') ?? '') };
      found.set(name, { name, versionId: tag(one, 'VersionId') ?? '', ...stored });
    }
  }
  return found;
}
