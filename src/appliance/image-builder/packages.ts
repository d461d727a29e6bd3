/** The Debian packages of an image. A lock file has a line `SHA256 URL` for each. */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { readText } from '#platform/system';
import { fail } from '#protocol/base';
import { runTool } from '../run-tool.ts';

const WITH_DEPENDENCIES = [
  ...['busybox', 'dmsetup', 'e2fsprogs', 'efibootmgr', 'mtools', 'tpm2-tools', 'libtss2-tcti-device0'],
  ...['libsofthsm2', 'libstdc++6', 'libatomic1', 'libcap2', 'libgnutls30', 'libseccomp2'],
  ...['fdisk', 'libcap-ng0'],
];
/**
 * Packages installed without their dependencies, which only installation scripts (never run) or removed programs
 * need.
 */
const ALONE = ['systemd-boot-efi', 'chrony', 'util-linux'];

const apt = async (...args: readonly string[]): Promise<string> =>
  String(
    await runTool('apt-get', ['-o', 'Dir::State::status=/dev/null', '--no-install-recommends', ...args]),
  );

/**
 * Resolves the current versions with this machine's apt, which has checked Debian's signature. @returns the lock
 * file
 */
export async function lockPackages(
  kernel = 'linux-image-amd64',
  more: readonly string[] = [],
): Promise<string> {
  const resolved = async (...names: readonly string[]) =>
    (await apt('--simulate', 'install', '--', ...names)).match(/(?<=^Inst )\S+/gm) ?? [];
  const kernels = (await resolved(kernel)).filter((name) => /^linux-image-\d/.test(name));
  const names = new Set([...(await resolved(...WITH_DEPENDENCIES, ...more)), ...ALONE, ...kernels]);
  // apt prints no address for a file that is in the working directory.
  const args = ['-o', 'Dir::State::status=/dev/null', 'download', '--print-uris', ...names];
  const found = [
    ...String(await runTool('apt-get', args, { cwd: '/' })).matchAll(/^'(.+)' .+ SHA256:(\w+)$/gm),
  ];
  if (found.length !== names.size || kernels.length !== 1)
    fail('configuration', 'apt does not know all packages of an image: run "apt-get update" on Debian 12');
  return `${found
    .map(([, url, digest]) => [url, digest])
    .sort()
    .map(([url, digest]) => `${digest} ${url}`)
    .join('\n')}\n`;
}

const linesOf = (lock: string): string[] => lock.match(/.+/g) ?? [];
const digestIn = (line: string): string => line.slice(0, 64);

/**
 * Checks that an image's lock file has the same packages as ours. (Attack: the operator lists a package of their
 * own, or one of Debian's with a known flaw. Every rebuild from that list would have the same measurement.)
 * @returns `own` in the order of `claimed`, which depends on the builder's mirrors
 * @throws `release-refused` naming the packages that only one of the two lock files has
 */
export function requireSamePackages(own: string, claimed: string): string {
  const ours = linesOf(own);
  const theirs = linesOf(claimed);
  const namesOnlyIn = (lines: string[], others: string[]): string =>
    lines
      .filter((line) => !others.some((other) => digestIn(other) === digestIn(line)))
      .map((line) => /[\w.+~%-]*$/.exec(line)?.[0] || '?')
      .join(', ');
  const onlyInImage = namesOnlyIn(theirs, ours);
  const onlyYours = namesOnlyIn(ours, theirs);
  if (onlyInImage || onlyYours)
    fail(
      'release-refused',
      'the image has other packages than this machine would take. Run "apt-get update", and pass the operator\'s --kernel and --packages. If Debian has updated them since, have the image built anew, or check each difference and pass --lock',
      { onlyInImage, onlyYours },
    );
  return `${theirs.map((line) => ours.find((own) => digestIn(own) === digestIn(line))).join('\n')}\n`;
}

/**
 * Downloads what `cache` lacks, and unpacks all packages into `root`.
 * @param mirror replaces what is before `/pool/` in each address
 */
export async function unpackPackages(
  lock: string,
  root: string,
  cache: string,
  mirror?: string,
): Promise<void> {
  mkdirSync(cache, { recursive: true });
  for (const line of linesOf(readText(lock))) {
    const [, digest = '', url = ''] =
      /^([0-9a-f]{64}) (\w+:\S+)$/.exec(line) ??
      fail('configuration', `${lock}: expected lines of SHA-256 and URL`);
    const file = join(cache, `${digest}.deb`);
    if (!existsSync(file)) {
      const from = mirror === undefined ? url : mirror.replace(/\/$/, '') + url.slice(url.indexOf('/pool/'));
      const partial = `${file}.${process.pid}`;
      await runTool('/usr/lib/apt/apt-helper', ['download-file', from, partial, `SHA256:${digest}`]);
      renameSync(partial, file);
    }
    if (createHash('sha256').update(readFileSync(file)).digest('hex') !== digest)
      fail('configuration', `${file} is damaged: remove it`);
    await runTool('dpkg-deb', ['--extract', file, root]);
  }
}
