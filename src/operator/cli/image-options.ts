/** The options of the commands that build an image. */
import { resolve } from 'node:path';
import { type Command, InvalidArgumentError } from 'commander';
import { fail } from '#protocol/base';
import { keyObjectOf } from '../signer.ts';

export const atLeast = (least: number) => (text: string) => {
  if (!/^\d{1,9}$/.test(text) || Number(text) < least)
    throw new InvalidArgumentError(`Expected ${least} or more.`);
  return Number(text);
};
export const absolute = (path: string): string => resolve(path);

export const withBuildOptions = (command: Command): Command =>
  command
    .argument('<release>', 'the archive that "npm run release" built', absolute)
    .option(
      '--add <folder>',
      "a vendor's PKCS#11 client and etc/holdfast-module.json, laid over the root",
      absolute,
    )
    .option('--mirror <url>', 'get the packages there, such as from a snapshot of Debian')
    .option(
      '--cache <folder>',
      'where downloaded packages are kept (default: ~/.cache/holdfast/debian)',
      absolute,
    )
    .option('--lock <file>', "packages.lock of the image to reproduce (default: today's packages)", absolute)
    .option('--kernel <package>', 'without --lock: another kernel of Debian than linux-image-amd64')
    .option('--packages <names...>', 'without --lock: more Debian packages, for their libraries');

/**
 * Converts the operator's key to PEM, as an appliance's disk stores it.
 * @param source the option or setting to name in error messages
 */
export function pemOf(key: string, source = '--operator'): string {
  try {
    return keyObjectOf(key).export({ type: 'spki', format: 'pem' }) as string;
  } catch (error) {
    return fail(
      'configuration',
      `${source}: expected the line that "holdfast ceremony key" printed`,
      {},
      error,
    );
  }
}
