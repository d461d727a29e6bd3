/**
 * A backup of an on-disk token's files, taken once and kept encrypted on the state partition. Keys never change, so
 * the copy's key files stay current. Its counters become stale. If they are restored, the core finds them below the
 * rollback anchor, as after any rollback.
 */
import { createCipheriv, createDecipheriv, createHmac, randomBytes } from 'node:crypto';
import { chownSync, existsSync, globSync, readFileSync, rmSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { writeAtomically } from '#platform/system';

/** Contents in base64, by their paths in SoftHSM's folder of tokens. */
type TokenFiles = Readonly<Record<string, string>>;

const CIPHER = 'aes-256-gcm';
const NONCE_BYTES = 12;
const TAG_BYTES = 16;

/**
 * SoftHSM's file with the key that encrypts all other keys. Each login rewrites it, so a power cut can corrupt it.
 */
const TOKEN_OBJECT = 'token.object';
/**
 * Offsets in SoftHSM's object files (ObjectFile.cpp): a generation comes first, and then the tagged attributes in
 * numerical order, starting with CKA_CLASS.
 */
const OBJECT_FILE = { attributes: 8, classValue: 24, classEnd: 32 };
const CKO_DATA = 0n;

function isKeyFile(path: string, content: Buffer): boolean {
  if (basename(path) === TOKEN_OBJECT) return true;
  const isObject = path.endsWith('.object') && content.length >= OBJECT_FILE.classEnd;
  return isObject && content.readBigUInt64BE(OBJECT_FILE.classValue) !== CKO_DATA;
}

function isIntact(file: string, content: Buffer): boolean {
  try {
    return readFileSync(file)
      .subarray(OBJECT_FILE.attributes)
      .equals(content.subarray(OBJECT_FILE.attributes));
  } catch {
    // dm-integrity reports a damaged block as a read error.
    return false;
  }
}

export class TokenCopy {
  readonly #file: string;
  readonly #tokens: string;
  readonly #key: Buffer;

  /** @param folder on the state partition @param tokens SoftHSM's folder of tokens */
  constructor(folder: string, tokens: string, diskKey: string) {
    this.#file = join(folder, 'token-copy');
    this.#tokens = tokens;
    this.#key = createHmac('sha256', diskKey).update('holdfast/token-copy').digest();
  }

  get isIntact(): boolean {
    return this.#read() !== undefined;
  }

  /** Creates the copy unless an intact one exists. Nothing may use the token meanwhile. */
  keep(): void {
    const paths = globSync('*/*', { cwd: this.#tokens });
    if (this.isIntact || !paths.some((path) => basename(path) === TOKEN_OBJECT)) return;
    const files = Object.fromEntries(
      paths.map((path) => [path, readFileSync(join(this.#tokens, path), 'base64')]),
    );
    const nonce = randomBytes(NONCE_BYTES);
    const cipher = createCipheriv(CIPHER, this.#key, nonce);
    const parts = [nonce, cipher.update(JSON.stringify(files)), cipher.final(), cipher.getAuthTag()];
    writeAtomically(this.#file, Buffer.concat(parts));
  }

  /**
   * Restores damaged key files from the copy. If no key file is left, it restores the old counters too.
   * @returns the number of files that it restored
   */
  mend(): number {
    const files = Object.entries(this.#read() ?? {}).map(([path, text]) => {
      const content = Buffer.from(text, 'base64');
      return { file: join(this.#tokens, path), content, isKey: isKeyFile(path, content) };
    });
    const keys = files.filter(({ isKey }) => isKey);
    const isEmpty = !keys.some(({ file }) => existsSync(file));
    // Write the keys last. If this is interrupted while writing the counters, the next call still finds no key, and
    // starts over.
    const due = [
      ...files.filter(({ isKey }) => isEmpty && !isKey),
      ...keys.filter(({ file, content }) => !isIntact(file, content)),
    ];
    for (const { file, content } of due) writeAtomically(file, content);
    for (const { file } of files.filter((file) => existsSync(file.file))) this.#giveToCore(file);
    return due.length;
  }

  remove(): void {
    rmSync(this.#file, { force: true });
  }

  #giveToCore(file: string): void {
    const { uid, gid } = statSync(this.#tokens);
    for (const path of [dirname(file), file]) if (statSync(path).uid !== uid) chownSync(path, uid, gid);
  }

  /** @returns the copy's files; undefined if the copy is missing, unreadable or damaged */
  #read(): TokenFiles | undefined {
    try {
      const bytes = readFileSync(this.#file);
      const cipher = createDecipheriv(CIPHER, this.#key, bytes.subarray(0, NONCE_BYTES), {
        authTagLength: TAG_BYTES,
      });
      cipher.setAuthTag(bytes.subarray(-TAG_BYTES));
      return JSON.parse(
        String(Buffer.concat([cipher.update(bytes.subarray(NONCE_BYTES, -TAG_BYTES)), cipher.final()])),
      );
    } catch {
      return undefined;
    }
  }
}
