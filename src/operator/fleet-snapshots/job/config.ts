/** Defines snapshots.json, which `holdfast deploy` writes for the snapshot job. */
import * as v from '#protocol/schema';

const path = v.nonEmptyText(4096);

export const jobConfig = v.strictObject({
  /** A folder, or s3://BUCKET/PREFIX. */
  to: path,
  keepDays: v.int(1),
  entryFile: path,
  fleet: v.nonEmptyText(64),
  urls: v.list(v.httpsUrl(255), 1, 7),
  /** The file with one secret for all nodes, or one file for each of `urls`. */
  secretFile: v.union([path, v.array(path)]),
  caFile: v.optional(path),
  /** The login provider's CA file. It is read only to alert before it expires. */
  loginCaFile: v.optional(path),
  /** Where the daily check of the fleet is reported. */
  alerts: v.optional(
    v.strictObject({
      url: v.httpUrl(2048),
      /** The authority of that service's certificate, if it is a private one. */
      caFile: v.optional(path),
      /** The name of the node at each of `urls`. */
      names: v.array(v.string()),
      /** The root of a logged fleet. */
      rootFile: v.optional(path),
      /** The fleet's entry with today's addresses. */
      entryFile: path,
    }),
  ),
});
export type JobConfig = v.Output<typeof jobConfig>;

/**
 * Shortens a fleet's id, to name its folder in the store and its job. Several fleets may share a store and a
 * machine.
 */
export const shortFleetId = (fleet: string): string => fleet.slice(0, 16);
