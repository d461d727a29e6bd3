/**
 * pkcs11js, with two changes (attributes.c). It can give a module its own libraries. And it reads a value of a known
 * length in one call to the HSM: pkcs11js itself always asks for the length first, which would be a sixth of all
 * calls of a recovery.
 */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import pkcs11js, { type Template, type TemplateResult } from 'pkcs11js';
import { fail } from '#protocol/base';
import { constantName, type Handle, P11 } from './binding/constants.ts';

type Wanted = { readonly type: number; readonly length: number };
type Read = (session: Handle, object: Handle, template: Buffer, values: Buffer) => number;

interface Addon {
  readerOf(path: string): Read;
  loadDeeply(path: string): void;
}

/**
 * Node exports its OpenSSL, so a module that is linked with another gets a mixture of both. RTLD_DEEPBIND prevents
 * that, but cannot be the default: it hides the `environ` and `std::cerr` that Node has initialised, and any
 * allocator that replaces the C library's.
 */
const OWN_LIBRARIES_VARIABLE = 'HOLDFAST_HSM_OWN_LIBRARIES';

function wantsOwnLibraries(): boolean {
  const value = process.env[OWN_LIBRARIES_VARIABLE] || '0';
  if (value !== '0' && value !== '1') fail('configuration', `${OWN_LIBRARIES_VARIABLE}: expected 0 or 1`);
  return value === '1';
}

/**
 * @returns advice for a module that does not start, if it has loaded an OpenSSL version that is known to
 * conflict with Node's
 */
export function adviceOnLibraries(): string | undefined {
  const [other] = /\blibssl\.so\.(?!3\b)\S+/.exec(mappedFiles()) ?? [];
  if (other === undefined || wantsOwnLibraries()) return undefined;
  return `The module uses ${other}, but gets the OpenSSL of Node.js: try ${OWN_LIBRARIES_VARIABLE}=1`;
}

function mappedFiles(): string {
  try {
    return readFileSync('/proc/self/maps', 'latin1');
  } catch {
    // A sandbox without /proc must not hide the module's own error.
    return '';
  }
}

export class Library extends pkcs11js.PKCS11 {
  /** The addon is loaded here and not on import, because commands that open no token must work without it. */
  readonly #addon = createRequire(import.meta.url)('./attributes.node') as Addon;
  readonly #hasOwnLibraries = wantsOwnLibraries();
  #read!: Read;

  override load(path: string): void {
    // Only the first load decides how symbols are bound.
    if (this.#hasOwnLibraries) this.#addon.loadDeeply(path);
    super.load(path);
    this.#read = this.#addon.readerOf(path);
  }

  /** @param template has the expected length as each `value`, or 0. A wrong length only costs extra calls */
  override C_GetAttributeValue(session: Handle, object: Handle, template: Template): TemplateResult {
    const wanted = template.map(({ type, value }) => ({ type, length: Number(value ?? 0) }));
    const types = template.map(({ type }) => ({ type }));
    const found = wanted.every(({ length }) => length > 0) && this.#readAtOnce(session, object, wanted);
    return found || super.C_GetAttributeValue(session, object, types);
  }

  /** @returns undefined if a value is longer than expected */
  #readAtOnce(session: Handle, object: Handle, wanted: readonly Wanted[]): TemplateResult | undefined {
    const pairs = new BigUint64Array(wanted.flatMap(({ type, length }) => [BigInt(type), BigInt(length)]));
    let rest = Buffer.alloc(wanted.reduce((sum, { length }) => sum + length, 0));
    const code = this.#read(session, object, Buffer.from(pairs.buffer), rest);
    if (code === P11.CKR_BUFFER_TOO_SMALL) return undefined;
    if (code !== P11.CKR_OK) throw new Error(`${constantName('CKR_', code)}:${code}`);
    const found: TemplateResult = [];
    for (const [i, { type, length }] of wanted.entries()) {
      const trueLength = Number(pairs[2 * i + 1]);
      if (trueLength > length) return undefined;
      found.push({ type, value: rest.subarray(0, trueLength) });
      rest = rest.subarray(length);
    }
    return found;
  }
}
