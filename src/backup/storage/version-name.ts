/**
 * Each backup is a version of its own: a subfolder of the target (target.ts) that is written once and never
 * changed.
 *
 *   TARGET/20261218T165229.123Z-1a2b3c4d-5e6f7a8b/     begun at (UTC) - device - random
 *     backup.tar.age          the archive
 *     holdfast-backup.json    where its key is (format/header.ts); the version exists once this file does
 *     record                  what was backed up (format/record.ts), written when the archive was read back
 *
 * A version has the same files as a backup of an earlier release, so those programs read it too. A backup
 * that they wrote into the target itself counts as the oldest version. Versions of other devices and keys
 * have other names, so nobody writes over anybody else's.
 *
 * Browsers run this file too.
 */
import { type Random, toHex } from '#protocol/base';

/** The name of a backup that is stored directly in the target. */
export const UNDATED = 'undated';

const NAME = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d\.\d{3})Z-([0-9a-f]{8})-[0-9a-f]{8}$/;

export interface VersionName {
  readonly name: string;
  readonly startedMs: number;
  /**
   * A random number that the device chose. It tells the storage which backups come from one device, and no
   * more.
   */
  readonly device: string;
}

/**
 * Creates the name of a new version.
 * @param device 8 hexadecimal digits
 */
export function newVersionName(nowMs: number, device: string, random: Random): string {
  const at = new Date(nowMs).toISOString().replace(/[-:]/g, '');
  return `${at}-${device}-${toHex(random(4))}`;
}

/**
 * Parses the name of a version.
 * @returns undefined for any other name
 */
export function parseVersionName(name: string): VersionName | undefined {
  const match = NAME.exec(name);
  if (match === null) return undefined;
  const [, year, month, day, hour, minute, second, device = ''] = match;
  const startedMs = Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`);
  return Number.isNaN(startedMs) ? undefined : { name, startedMs, device };
}
