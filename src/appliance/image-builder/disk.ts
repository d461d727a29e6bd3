/**
 * Writes a bootable disk with an image. Its partitions are: 1 for EFI, 2 and 3 for this root and the next, 4
 * for a token without an HSM, and 5 for the state, which the first boot formats. Nothing but the image is measured, and nothing is secret.
 */
import { renameSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fail } from '#protocol/base';
import { runTool } from '../run-tool.ts';
import { CURRENT_KERNEL } from '../system/boot-slots.ts';
import { IMAGE } from './build.ts';

export interface DiskOptions {
  /** The operator's public key in PEM. Its holder may install settings and upgrades, and read logs. */
  readonly operatorKey: string;
  readonly sizeGib: number;
  /** The IP address with prefix length, the router and the name server. If omitted, the host uses DHCP. */
  readonly network?: readonly string[] | undefined;
}

const MIB = 1 << 20;
const EFI_MIB = 256;
const ROOT_MIB = 1536;
const TOKEN_MIB = 128;
export const DISK_GIB = 16;
export const DISK_GIB_MIN = 4;
const uuid = (n: number): string => `486f6c64-6661-4374-8000-00000000000${n}`;

/** The EFI partition of a disk, for mtools. */
export const efiPartitionOf = (disk: string): string => `${disk}@@${MIB}`;

export async function writeDisk(
  image: string,
  file: string,
  { operatorKey, sizeGib, network }: DiskOptions,
): Promise<void> {
  const root = join(image, IMAGE.root);
  if (statSync(root).size > ROOT_MIB * MIB)
    fail('too-large', `the root of an image has at most ${ROOT_MIB} MiB`);
  const disk = `${file}.new`;
  writeFileSync(disk, '');
  truncateSync(disk, sizeGib * 1024 * MIB);
  const partitions = [
    `start=1MiB, size=${EFI_MIB}MiB, type=uefi, name=efi`,
    `size=${ROOT_MIB}MiB, name=holdfast-root-a`,
    `size=${ROOT_MIB}MiB, name=holdfast-root-b`,
    `size=${TOKEN_MIB}MiB, name=holdfast-token`,
    'name=holdfast-state',
  ].map((line, i) => `${line}, uuid=${uuid(i + 1)}\n`);
  await runTool('sfdisk', ['--quiet', '--no-tell-kernel', disk], {
    input: `label: gpt\nlabel-id: ${uuid(0)}\n${partitions.join('')}`,
  });
  // FAT has no earlier date than 1980.
  const env = { PATH: process.env['PATH'], SOURCE_DATE_EPOCH: '315532800', TZ: 'UTC' };
  const mtools = (tool: string, args: readonly string[], input?: string) =>
    runTool(tool, ['-i', efiPartitionOf(disk), ...args], { env, input });
  await mtools('mformat', ['-F', '-T', `${(EFI_MIB * MIB) / 512}`, '-h', '64', '-s', '32', '-N', '0', '::']);
  await mtools('mmd', ['::EFI', '::EFI/BOOT']);
  await mtools('mcopy', [join(image, IMAGE.kernel), CURRENT_KERNEL]);
  await mtools('mcopy', ['-', '::operator.pem'], operatorKey);
  if (network) await mtools('mcopy', ['-', '::network'], `${network.join(' ')}\n`);
  await runTool('dd', [`if=${root}`, `of=${disk}`, 'bs=1M', `seek=${1 + EFI_MIB}`, 'conv=notrunc']);
  renameSync(disk, file);
}
