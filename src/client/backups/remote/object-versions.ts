/** Finds the objects in a listing that somebody has overwritten. Pure. */
import { isObjectId, keyIdOf, sequenceOf } from '../../history/format/epoch.ts';
import { baseNameOf } from '../../history/format/manifest.ts';
import type { StoredObject } from '../../history/storage/storage.ts';

/** By the name of each object, a string that changes if it is written again. */
export type Versions = Readonly<Record<string, string>>;

/** Prefers the ETag, which stays the same if the whole bucket is copied. */
const versionOf = ({ etag, modifiedMs }: StoredObject): string | undefined => etag ?? modifiedMs?.toString();

/** Leaves out the objects for which the storage gives no version. */
export function versionsOf(objects: readonly StoredObject[]): Versions {
  const versions: Record<string, string> = {};
  for (const object of objects) {
    const version = versionOf(object);
    if (version !== undefined) versions[object.name] = version;
  }
  return versions;
}

export const changedSince = (earlier: Versions, objects: readonly StoredObject[]): StoredObject[] =>
  objects.filter((object) => object.name in earlier && earlier[object.name] !== versionOf(object));

/**
 * Serves a device that has no earlier listing. A backup writes its record last, so an object is suspect if it is younger
 * than a record that is not before it in the sequence.
 */
export function writtenAfterTheirRecord(
  objects: readonly StoredObject[],
  records: readonly StoredObject[],
): StoredObject[] {
  const withIds = (listed: readonly StoredObject[]) =>
    listed.map((object) => ({ object, id: baseNameOf(object.name) })).filter(({ id }) => isObjectId(id));
  const later = withIds(records);
  const isSuspect = (id: string, { modifiedMs = 0 }: StoredObject): boolean =>
    later.some(
      (record) =>
        keyIdOf(record.id) === keyIdOf(id) &&
        sequenceOf(record.id) >= sequenceOf(id) &&
        modifiedMs > (record.object.modifiedMs ?? modifiedMs),
    );
  return withIds(objects).flatMap(({ id, object }) => (isSuspect(id, object) ? object : []));
}
