/**
 * Installs upgrades on the disk. The firmware starts kernel images without a boot loader: the current one from its
 * default path, and a new one once, through BootNext. If the new one fails, the next boot uses the old one. Each
 * kernel finds the root partition that matches its hash. mtools accesses the EFI partition, so it is never mounted.
 */
import { createWriteStream } from 'node:fs';
import { pipeline } from 'node:stream/promises';
import { runTool } from '../run-tool.ts';

export const CURRENT_KERNEL = '::EFI/BOOT/BOOTX64.EFI';
const NEXT_KERNEL = '::EFI/BOOT/NEXT.EFI';
const ENTRY = '4846';
/** deploy/appliance/init.sh makes these links. */
const DISK = '/run/disk';

export const readEfiFile = (name: string): Promise<Buffer> =>
  runTool('mcopy', ['-i', `${DISK}/1`, name, '-']);

async function writeEfiFile(name: string, input: Buffer): Promise<void> {
  await runTool('mcopy', ['-o', '-i', `${DISK}/1`, '-', name], { input });
  await runTool('sync', []);
}

const efibootmgr = (...args: readonly string[]) => runTool('efibootmgr', args);
const removeEntry = () => efibootmgr('--bootnum', ENTRY, '--delete-bootnum').catch(() => undefined);

export async function stageImage(kernel: Buffer, root: AsyncIterable<Uint8Array>): Promise<void> {
  await removeEntry();
  await pipeline(root, createWriteStream(`${DISK}/other-root`, { flags: 'r+', flush: true }));
  await writeEfiFile(NEXT_KERNEL, kernel);
  const loader = NEXT_KERNEL.slice(1).replace(/[:/]/g, '\\');
  const place = ['--disk', `${DISK}/whole`, '--part', '1', '--loader', loader];
  await efibootmgr('--create-only', '--bootnum', ENTRY, '--label', 'Holdfast upgrade', ...place);
  await efibootmgr('--bootnext', ENTRY);
}

/**
 * Makes the staged kernel the default. A power cut can corrupt the file at the default path, so the staged kernel's
 * boot entry comes first in the boot order while that file is written.
 */
export async function commitImage(): Promise<void> {
  const order = /^BootOrder: (.+)$/m.exec(String(await efibootmgr()))?.[1]?.split(',') ?? [];
  await efibootmgr('--bootorder', [...new Set([ENTRY, ...order])].join(','));
  await writeEfiFile(CURRENT_KERNEL, await readEfiFile(NEXT_KERNEL));
  await removeEntry();
}
