/** `holdfast deploy build` and `observe`: the operator builds the first image, and an observer builds it again. */
import { dirname, join, relative, resolve } from 'node:path';
import { Command } from 'commander';
import { type BuildOptions, DISK_GIB, ensureImage, reproduceImage, writeDisk } from '#appliance/image';
import { withFolderLock } from '#platform/deployment';
import { print, say } from '#platform/output';
import { fail, type Id, toId } from '#protocol/base';
import { programDigest } from '../../ceremony/run/program-digest.ts';
import { wordRows } from '../../ceremony/transcript/transcript.ts';
import { readKey } from '../../deployment/file/edit.ts';
import { DEPLOYMENT_FILE } from '../../deployment/file/read.ts';
import { ensureSigningKey } from '../ceremony/signing-key.ts';
import { absolute, pemOf, withBuildOptions } from '../image-options.ts';
import { showNext } from './next-steps.ts';

type Options = Omit<BuildOptions, 'release' | 'out' | 'serial'>;

export const toObserve = (image: string): string =>
  `Each observer gets ${relative('.', image)}, and runs on their own machine: holdfast deploy observe RELEASE --image FOLDER`;

export function buildCommands(): Command[] {
  return [
    withBuildOptions(new Command('build'))
      .description('for appliances: build the first image, and a disk with it')
      .option('--file <file>', 'the deployment file', DEPLOYMENT_FILE)
      .action(build),
    withBuildOptions(new Command('observe'))
      .description(
        "for an observer: rebuild the operator's image from your own release and packages, and print what to bring",
      )
      .requiredOption('--image <folder>', "the operator's image", absolute)
      .option('--key <file>', 'your key for signing transcripts, which is made if it is missing')
      .action(observe),
  ];
}

/**
 * Builds the first image. It reads only the settings that it needs, because the deployment file still lacks the
 * observers' keys.
 */
async function build(release: string, { file, ...options }: Options & { file: string }): Promise<void> {
  if (readKey(file, 'runtime') !== 'appliance')
    fail('configuration', `${file}: runtime: only appliances need an image`);
  const operatorKey = pemOf(readKey(file, 'people.operator.key'), `${file}: people.operator.key`);
  const out = resolve(dirname(file), readKey(file, 'release'));
  const root = readKey(file, 'level') === 'logged' ? ' --root' : '';
  const { measurement } = await ensureImage({ ...options, release, out, serial: 1 }, say);
  const disk = join(out, 'disk.raw');
  await withFolderLock(out, () => writeDisk(out, disk, { operatorKey, sizeGib: DISK_GIB }));
  showNext(`The image has the measurement ${measurement}.`, [
    `Write ${relative('.', disk)} to the disk of each host, and boot them.`,
    `${toObserve(out)} --key KEY`,
    `Replace each FILL IN in ${file}. When all meet, run: holdfast deploy ceremony${root}`,
  ]);
}

async function observe(
  release: string,
  { image, key, ...options }: Options & { image: string; key?: string },
): Promise<void> {
  const line = key && (await ensureSigningKey(key));
  const { measurement } = await reproduceImage(image, { ...options, release }, say);
  printWords('The digest of the program', programDigest());
  printWords('The measurement', toId(measurement));
  showNext("Your build is the same as the operator's.", [
    ...(line ? [`Send the operator your public key: ${line}`] : []),
    "Bring these words on paper to the ceremony, and your signing key. To a first ceremony, also bring the partners' offers.",
  ]);
}

function printWords(what: string, digest: Id): void {
  print([`${what}:`, digest, ...wordRows(digest)].join('\n  '));
}
