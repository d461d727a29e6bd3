/**
 * Builds the image of an appliance: a read-only root with its dm-verity tree, and a unified kernel image whose
 * command line has the root's hash. The same release, lock file and options give the same bytes, on Debian 12.
 */
import {
  copyFileSync,
  cpSync,
  createReadStream,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempDisposableSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { homedir } from 'node:os';
import { basename, join } from 'node:path';
import { SOFTHSM_MODULE } from '#hsm/config';
import { checkEntries, measure, parseManifest, readArchive } from '#node/release';
import { readConfiguration, sync, writeAtomically } from '#platform/system';
import { fail, jsonText } from '#protocol/base';
import * as v from '#protocol/schema';
import { moduleSchema, platformOf } from '../image/image.ts';
import { imagePcrsOf, measurementOf, SECTIONS } from '../image/measure.ts';
import { runTool } from '../run-tool.ts';
import { contentsOf } from './contents.ts';
import { lockPackages, unpackPackages } from './packages.ts';
import { finishRoot, makeInitrd, normalise, removeUnusedModules } from './root.ts';

/** The files of an image's folder. */
export const IMAGE = {
  facts: 'image.json',
  kernel: 'kernel.efi',
  root: 'root.img',
  lock: 'packages.lock',
  /** Copies of the build's inputs, so that others can reproduce the image. */
  release: 'release.tar',
  add: 'add.tar',
} as const;
/** The name prefix of the temporary folder inside an image's folder during a build. */
export const WORK = 'work-';
/** The agent's path in a release. Every release's image builder requires this file, so the path never changes. */
export const AGENT_FILE = 'src/node/appliance/main.js';
/** The PKCS#11 module's settings, relative to the folder passed with `--add`. */
const MODULE_FILE = 'etc/holdfast-module.json';

const facts = v.object({ version: v.string(), platform: v.string(), measurement: v.string() });
export type ImageFacts = v.Output<typeof facts>;

export interface BuildOptions {
  /** `release` and `out` are absolute paths, as are `lock`, `add` and `cache`. */
  readonly release: string;
  readonly out: string;
  readonly serial: number;
  /**
   * The lock file. If omitted, the build uses the current versions of `kernel`, `packages` and the base packages.
   */
  readonly lock?: string | undefined;
  readonly kernel?: string | undefined;
  readonly packages?: readonly string[] | undefined;
  /** A folder whose files are copied over the root file system. */
  readonly add?: string | undefined;
  readonly cache?: string | undefined;
  readonly mirror?: string | undefined;
}

const COMMAND_LINE = [
  // A panic restarts the machine, which ends the trial of a new image.
  'quiet panic=5 oops=panic',
  // Even root must not read kernel memory, load unsigned code, or write memory to a disk.
  'lockdown=confidentiality module.sig_enforce=1 nohibernate',
  'intel_iommu=on iommu.strict=1 init_on_free=1',
];
/** The load addresses of the sections. They do not overlap the EFI stub's own sections. */
const ADDRESSES = { '.osrel': 0x20000, '.cmdline': 0x30000, '.linux': 0x2000000, '.initrd': 0x3000000 };
const BLOCK_BYTES = 4096;

/** Reads an image's metadata. @throws `release-refused` if the kernel image does not match its measurement */
export function readImage(folder: string): ImageFacts {
  const { value } = readConfiguration(join(folder, IMAGE.facts), facts);
  if (measurementOf(imagePcrsOf(readFileSync(join(folder, IMAGE.kernel)))) !== value.measurement)
    fail('release-refused', `${join(folder, IMAGE.kernel)} does not have the measurement of ${IMAGE.facts}`);
  return value;
}

export async function buildImage(options: BuildOptions, say: (line: string) => void): Promise<ImageFacts> {
  const { release, out, serial, add, cache = join(homedir(), '.cache/holdfast/debian'), mirror } = options;
  if (existsSync(join(out, IMAGE.facts))) fail('configuration', `${out} has an image already`);
  const { manifest: bytes, files } = await readArchive(createReadStream(release));
  const manifest = parseManifest(bytes);
  checkEntries(files, manifest);
  if (manifest.platform !== 'linux-x64' || !files.some(({ path }) => path === AGENT_FILE))
    fail(
      'configuration',
      `${release} cannot run on an appliance: that needs release 0.4 or later, for linux-x64`,
    );
  const module = add
    ? readConfiguration(join(add, MODULE_FILE), moduleSchema).value
    : { module: SOFTHSM_MODULE, environment: { SOFTHSM2_CONF: '/etc/softhsm2.conf' } };
  mkdirSync(out, { recursive: true });
  const lock = join(out, IMAGE.lock);
  writeFileSync(
    lock,
    options.lock ? readFileSync(options.lock) : await lockPackages(options.kernel, options.packages),
  );
  using temporary = mkdtempDisposableSync(join(out, WORK));
  const work = temporary.path;
  const root = join(work, 'root');
  say('Debian packages');
  await unpackPackages(lock, root, cache, mirror);
  mkdirSync(join(root, 'opt/holdfast'), { recursive: true });
  await runTool('tar', ['-xf', release, '-C', join(root, 'opt/holdfast'), '--exclude=share/packages']);
  const [kernel = fail('configuration', `${lock} names no kernel`)] = globSync(join(root, 'boot/vmlinuz-*'));
  renameSync(kernel, join(work, '.linux'));
  renameSync(join(root, 'usr/lib/systemd/boot/efi/linuxx64.efi.stub'), join(work, 'stub'));
  const kernelVersion = basename(kernel).replace('vmlinuz-', '');
  const contents = contentsOf(manifest.version);
  removeUnusedModules(root, contents);
  writeFileSync(join(work, '.initrd'), await makeInitrd(root, join(work, 'initrd'), kernelVersion, contents));
  finishRoot(root, { serial, ...module }, contents);
  if (add) cpSync(add, root, { recursive: true, verbatimSymlinks: true });
  say('root file system');
  const located = await packRoot(root, join(out, IMAGE.root));
  writeFileSync(join(work, '.cmdline'), [contents.consoles, ...COMMAND_LINE, located].join(' '));
  writeFileSync(join(work, '.osrel'), `ID=holdfast\nVERSION_ID=${manifest.version}\n`);
  const sections = SECTIONS.toSorted((a, b) => ADDRESSES[a] - ADDRESSES[b]).flatMap((name) => [
    `--add-section=${name}=${name}`,
    `--change-section-vma=${name}=${ADDRESSES[name]}`,
  ]);
  // Without -p, objcopy writes the time into the file.
  await runTool('objcopy', ['-p', ...sections, 'stub', join(out, IMAGE.kernel)], { cwd: work });
  if (release !== join(out, IMAGE.release)) copyFileSync(release, join(out, IMAGE.release));
  if (add) await runTool('tar', ['-cf', join(out, IMAGE.add), '-C', add, '.']);
  // Sync the files first: image.json, written next, marks the image as complete, even after a power cut.
  for (const name of [IMAGE.kernel, IMAGE.root, IMAGE.lock, IMAGE.release]) sync(join(out, name));
  const measurement = measurementOf(imagePcrsOf(readFileSync(join(out, IMAGE.kernel))));
  const made = { version: manifest.version, platform: platformOf(serial), measurement };
  writeAtomically(join(out, IMAGE.facts), jsonText({ ...made, release: measure(bytes) }), { isPublic: true });
  return made;
}

/** Packs the root file system. @returns the kernel arguments with which the initrd finds and verifies it */
async function packRoot(root: string, file: string): Promise<string> {
  normalise(root);
  rmSync(file, { force: true });
  await runTool('mkfs.erofs', [
    '--quiet',
    '-zlz4',
    '-T0',
    '-x-1',
    '-U00000000-0000-4000-8000-000000000000',
    '--all-root',
    file,
    root,
  ]);
  const { size } = statSync(file);
  const blocks = size / BLOCK_BYTES;
  const layout = ['--no-superblock', '--salt=-', `--data-blocks=${blocks}`, `--hash-offset=${size}`];
  const printed = String(await runTool('veritysetup', ['format', ...layout, file, file]));
  const hash =
    /^Root hash:\s*(\w{64})$/m.exec(printed)?.[1] ?? fail('system', 'veritysetup printed no root hash');
  return `roothash=${hash} rootblocks=${blocks}`;
}
