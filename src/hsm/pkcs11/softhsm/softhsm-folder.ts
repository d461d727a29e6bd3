/**
 * Guards a token of SoftHSM against a full disk. SoftHSM 2.6 truncates a file, writes it through a buffer,
 * and ignores whether the last flush works (`writeAttributes` in ObjectFile.cpp). So it reports success for
 * an object whose file is empty or truncated, and may even serve it from memory until it is loaded again.
 * Every login rewrites token.object in the same way (`loginUser` in Token.cpp), and without that file no key
 * of the token opens.
 */
import { randomUUID } from 'node:crypto';
import {
  closeSync,
  openSync,
  readdirSync,
  readFileSync,
  statfsSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { fail } from '#protocol/base';
import { type Handle, P11 } from '../binding/pkcs11.ts';
import { requireTokenFiles, tokensFolder } from './softhsm-access.ts';

/** Space that must stay free, beside what is written. */
const MARGIN_BYTES = 32 * 1024;
const NO_SPACE = ['ENOSPC', 'EDQUOT', 'EFBIG'];

export class SoftHsmFolder {
  readonly #path: string;

  private constructor(path: string) {
    this.#path = path;
  }

  /** @returns undefined if no token of SoftHSM has this serial number, so the token is another module's */
  static find(env: NodeJS.ProcessEnv, serial: string): SoftHsmFolder | undefined {
    const tokens = orMissing(() => tokensFolder(env));
    if (tokens === undefined || serial === '') return undefined;
    const [path, copy] = (orMissing(() => readdirSync(tokens)) ?? [])
      .map((name) => join(tokens, name))
      .filter((folder) => orMissing(() => readFileSync(join(folder, 'token.object')))?.includes(serial));
    return path === undefined || copy !== undefined ? undefined : new SoftHsmFolder(path);
  }

  /** @throws `token-unavailable` naming a file that this user may not write */
  requireAccess(): void {
    requireTokenFiles({}, this.#path);
  }

  /**
   * Checks that the disk has space. Call it before a login. It writes a trial file, because quotas do not
   * show in the free space.
   * @throws `disk-full`
   */
  requireSpace(): void {
    this.#requireFree(0);
    const path = join(this.#path, `${randomUUID()}.trial`);
    try {
      const file = openSync(path, 'wx', 0o600);
      try {
        unlinkSync(path);
        writeFileSync(file, Buffer.alloc(MARGIN_BYTES));
      } finally {
        closeSync(file);
      }
    } catch (error) {
      // SoftHSM reports other problems itself.
      if (NO_SPACE.includes(String((error as NodeJS.ErrnoException).code))) this.#refuse();
    }
  }

  /**
   * Creates an object, and checks that its file is complete.
   * @param undo makes SoftHSM forget the object if the file is incomplete
   * @throws `disk-full`
   */
  write(valueBytes: number, create: () => Handle, undo: (handle: Handle) => void): Handle {
    this.#requireFree(valueBytes);
    const before = new Set(this.#objectFiles());
    const handle = create();
    const added = this.#objectFiles().filter((name) => !before.has(name));
    const files = added.map((name) => orMissing(() => readFileSync(join(this.#path, name))));
    if (files.some((file) => file !== undefined && isComplete(file, valueBytes))) return handle;
    undo(handle);
    return this.#refuse();
  }

  #objectFiles(): string[] {
    return (orMissing(() => readdirSync(this.#path)) ?? []).filter((name) => name.endsWith('.object'));
  }

  #requireFree(bytes: number): void {
    const disk = orMissing(() => statfsSync(this.#path));
    // Some network and FUSE file systems report no size at all.
    if (disk !== undefined && disk.blocks > 0 && disk.bavail * disk.bsize < bytes + MARGIN_BYTES)
      this.#refuse();
  }

  #refuse(): never {
    return fail(
      'disk-full',
      "the disk with the token's files is full: nothing is counted until it has space",
      { folder: this.#path },
    );
  }
}

/** SoftHSM's tags for the types of attributes (ObjectFile.cpp). */
const BOOLEAN = 1n;
const ULONG = 2n;
const MECHANISMS = 5n;

/**
 * Whether a file of SoftHSM has a value of at least this length, and ends after an attribute. Numbers have 8
 * bytes.
 *
 *   file = generation | attributes, each: CKA_* | tag | (1 byte, or a number, or a count and that many items)
 */
function isComplete(file: Buffer, valueBytes: number): boolean {
  let at = 8;
  let hasValue = false;
  while (at + 17 <= file.length) {
    const type = Number(file.readBigUInt64BE(at));
    const tag = file.readBigUInt64BE(at + 8);
    const isCounted = tag !== BOOLEAN && tag !== ULONG && at + 24 <= file.length;
    const count = isCounted ? Number(file.readBigUInt64BE(at + 16)) : 0;
    if ((type === P11.CKA_VALUE || type === P11.CKA_ID) && count >= valueBytes) hasValue = true;
    at += tag === BOOLEAN ? 17 : 24 + count * (tag === MECHANISMS ? 8 : 1);
  }
  return hasValue && at === file.length;
}

/**
 * Runs `read`, and returns undefined after a file system error. Files come and go while SoftHSM works, and it
 * reports a missing folder itself.
 */
function orMissing<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof Error && 'syscall' in error) return undefined;
    throw error;
  }
}
