/** The synchronous functions of a host (docs/spec/embedded.md), made of Node's. */
import { createECDH, createPublicKey, hash, verify } from 'node:crypto';
import * as fs from 'node:fs';
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import type { NativePrimitives } from '../../../src/client/platforms/mobile/platform.ts';
import { nodePrimitives } from '../../../src/client/platforms/node/history/primitives.ts';

function ecdhOf(scalar: Uint8Array) {
  const ecdh = createECDH('prime256v1');
  ecdh.setPrivateKey(scalar);
  return ecdh;
}

const SPKI_HEADER = Buffer.from('3059301306072a8648ce3d020106082a8648ce3d030107034200', 'hex');

/** Like the phones' own, they have no Zstandard. */
export const primitives: NativePrimitives = {
  hmac: nodePrimitives.hmac,
  encrypt: nodePrimitives.encrypt,
  decrypt: nodePrimitives.decrypt,
  deflate: (data) => deflateRawSync(data, { level: 1 }),
  inflate: (data, maxOutputLength) => inflateRawSync(data, { maxOutputLength }),
  sha256: (data) => hash('sha256', data, 'buffer'),
  publicKey: (scalar) => ecdhOf(scalar).getPublicKey(),
  ecdh: (scalar, point) => ecdhOf(scalar).computeSecret(point),
  verify(point, message, signature) {
    const key = createPublicKey({ key: Buffer.concat([SPKI_HEADER, point]), format: 'der', type: 'spki' });
    return verify('sha256', message, { key, dsaEncoding: 'ieee-p1363' }, signature);
  },
};

export function withFile<T>(path: string, flags: number | string, use: (fd: number) => T): T {
  const fd = fs.openSync(path, flags, 0o600);
  try {
    return use(fd);
  } finally {
    fs.closeSync(fd);
  }
}

/** Node's messages begin with the name of the POSIX error. */
export const files = {
  stat(path: string, followsLinks: boolean) {
    const stats = followsLinks ? fs.statSync(path) : fs.lstatSync(path);
    const { size, mtimeMs, ctimeMs, ino } = stats;
    const kind = stats.isFile() ? 'file' : stats.isDirectory() ? 'folder' : 'other';
    return JSON.stringify({
      kind,
      bytes: size,
      changedMs: ctimeMs,
      stamp: `${size} ${mtimeMs} ${ctimeMs} ${ino}`,
      modifiedMs: mtimeMs,
      inode: ino,
    });
  },
  list: (folder: string) => JSON.stringify(fs.readdirSync(folder)),
  space(folder: string) {
    const { bavail, blocks, bsize } = fs.statfsSync(folder);
    return JSON.stringify({ freeBytes: bavail * bsize, totalBytes: blocks * bsize });
  },
  setModified: (path: string, timeMs: number) => fs.utimesSync(path, new Date(), new Date(timeMs)),
  makeFolder: (path: string) => fs.mkdirSync(path, 0o700),
  read(path: string, offset: number, length: number) {
    const bytes = new Uint8Array(length);
    return bytes.subarray(
      0,
      withFile(path, 'r', (fd) => fs.readSync(fd, bytes, 0, length, offset)),
    );
  },
  write(path: string, offset: number, bytes: Uint8Array) {
    const { O_WRONLY, O_NOFOLLOW, O_CREAT } = fs.constants;
    withFile(path, O_WRONLY | O_NOFOLLOW | (offset === 0 ? O_CREAT : 0), (fd) => {
      for (let at = 0; at < bytes.length;) at += fs.writeSync(fd, bytes, at, bytes.length - at, offset + at);
    });
  },
  rename: (from: string, to: string) => fs.renameSync(from, to),
  remove: (path: string) => (fs.lstatSync(path).isDirectory() ? fs.rmdirSync(path) : fs.unlinkSync(path)),
};
