/**
 * Opens the encrypted partition for a token without an HSM: dm-crypt with authenticated encryption, whose tags
 * dm-integrity stores. It has no LUKS header, because the operator could change the cipher there.
 */
import { existsSync, writeFileSync } from 'node:fs';
import { TOKEN_FOLDER } from '../image/image.ts';
import { runTool } from '../run-tool.ts';

/** deploy/appliance/init.sh makes the link. */
const PARTITION = '/run/disk/4';
/**
 * The usable size: twice what a token's counter pages can take. The rest of the partition holds the tags and their
 * journal.
 */
const BYTES = 96 << 20;
const TAGS = '/dev/mapper/tags';
const PLAIN = '/dev/mapper/token';
const CIPHER = 'capi:authenc(hmac(sha256),xts(aes))-plain64';

const run = (program: string, args: readonly string[], input?: string | Uint8Array) =>
  runTool(program, args, { input, env: { PATH: '/bin:/sbin', DM_DISABLE_UDEV: '1' } });
const create = (name: string, target: string) =>
  run('dmsetup', ['create', name], `0 ${BYTES / 512} ${target}\n`);

/** @param key 96 bytes in hex @param isNew whether to erase the partition */
export async function openTokenDisk(key: string, isNew: boolean): Promise<void> {
  if (existsSync(PLAIN) && !isNew) return;
  // Remove the devices that an earlier attempt has left.
  if (existsSync(TAGS))
    await run('sh', ['-c', `umount ${TOKEN_FOLDER}; dmsetup remove token; dmsetup remove tags`]);
  // dm-integrity formats a device whose first block is zero.
  if (isNew) writeFileSync(PARTITION, Buffer.alloc(4096), { flag: 'r+', flush: true });
  await create('tags', `integrity ${PARTITION} 0 32 J 1 block_size:4096`);
  await create('token', `crypt ${CIPHER} ${key} 0 ${TAGS} 0 2 integrity:32:aead sector_size:4096`);
  if (isNew) {
    // Write every block once. One that was never written has no valid tag, and reading it would fail.
    writeFileSync(PLAIN, Buffer.alloc(BYTES), { flag: 'r+', flush: true });
    await run('/sbin/mke2fs', ['-q', '-t', 'ext4', '-b', '4096', '-m', '0', '-E', 'nodiscard', PLAIN]);
  }
  await run('mount', ['-t', 'ext4', '-o', 'nosuid,nodev,noexec,noatime', PLAIN, TOKEN_FOLDER]);
}
