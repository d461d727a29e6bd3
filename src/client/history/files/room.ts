/** Keeps a backup or a restore from filling the disk. */
import { HoldfastError } from '#protocol/base';
import type { FileSystem } from './file-system.ts';

const BLOCK_BYTES = 4096;
/** The space that a restore leaves free for the system and other apps. On a small disk it is a tenth of it. */
const RESERVE_BYTES = 200e6;

/** The space that a backup leaves for the app's own writes. It is small, so that a nearly full phone has backups. */
const APP_RESERVE_BYTES = 20e6;

/** The error of a backup or a restore that does not fit on the disk. */
export class NoRoom extends HoldfastError {
  readonly neededBytes: number;

  constructor(folder: string, neededBytes: number) {
    const message = `the disk of ${folder} needs ${neededBytes} more free bytes`;
    super('device-storage', message, { errno: 'ENOSPC', neededBytes });
    this.neededBytes = neededBytes;
  }
}

/** Rounds the size of a file up to what it takes on a disk. */
export const bytesOnDisk = (bytes: number): number => Math.ceil(bytes / BLOCK_BYTES) * BLOCK_BYTES;

/**
 * Returns how much a restore may write into a folder. It is negative if the disk is too full already.
 * @param spareBytes the bytes that must stay free beyond the reserve. If undefined, the restore may fill the disk.
 */
export function roomIn(files: FileSystem, folder: string, spareBytes: number | undefined): number {
  const { freeBytes, totalBytes } = files.space(folder);
  // Some network file systems report no size.
  if (totalBytes === 0) return Number.POSITIVE_INFINITY;
  if (spareBytes === undefined) return freeBytes;
  return Math.floor(freeBytes - spareBytes - Math.min(RESERVE_BYTES, totalBytes / 10));
}

/** @throws `NoRoom` unless the app can still write after a backup has put this many more bytes into the folder */
export function requireRoomForCopy(files: FileSystem, folder: string, bytes: number): void {
  const { freeBytes, totalBytes } = files.space(folder);
  const lackingBytes = bytes + Math.min(APP_RESERVE_BYTES, totalBytes / 10) - freeBytes;
  if (totalBytes > 0 && lackingBytes > 0) throw new NoRoom(folder, Math.ceil(lackingBytes));
}
