/**
 * Names a new backup as the CLI does (backup/storage/version-name.ts): a folder of its own, so that it
 * replaces nothing.
 */

import { systemRandom, toHex } from '#protocol/base';
import { newVersionName } from '../../storage/version-name.ts';
import { now } from '../clock.ts';

/** The number by which the storage knows this browser. */
const DEVICE = 'device';

export function newVersion(): string {
  const device = localStorage.getItem(DEVICE) ?? toHex(systemRandom(4));
  localStorage.setItem(DEVICE, device);
  return newVersionName(now(), device, systemRandom);
}
