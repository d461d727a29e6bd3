/**
 * Gives every error a code of the registry (base/errors.ts), and with it a next step. Errors of the operating
 * system have codes in the table below. Any other error without a code is a bug of this program.
 */
import { join } from 'node:path';
import { type Code, escapeInvisible, HoldfastError } from '#protocol/base';

const CODES: Readonly<Record<string, Code>> = {
  ENOSPC: 'disk-full',
  EDQUOT: 'disk-full',
  ENOENT: 'path',
  ENOTDIR: 'path',
  EISDIR: 'path',
  EEXIST: 'path',
  EACCES: 'path',
  EPERM: 'path',
  EROFS: 'path',
  ELOOP: 'path',
  ENAMETOOLONG: 'path',
};

/** Only commands that use a token or serve TLS need these addons, so the package installs without them. */
const MISSING_ADDON = /^Cannot find module '[^']*?(\w+\.node)'/;
const MISSING_BINDING = /^Cannot find package '(pkcs11js|graphene-pk11)'/;
export const BUILD_ADDONS = join(import.meta.dirname, '../../../scripts/build-provider');
export const NO_PKCS11JS =
  'pkcs11js, which npm leaves out when it cannot compile it: install g++, make and python3, then install Holdfast again ' +
  "(if npm cannot download the headers of Node.js, set npm_config_nodedir to the folder with Node's bin and include)";

export function coded(thrown: unknown): HoldfastError {
  if (thrown instanceof HoldfastError) return thrown;
  const { code, syscall, path, message } = thrown as NodeJS.ErrnoException;
  if (thrown instanceof Error && code !== undefined && syscall !== undefined) {
    // Extract the description from a message such as "ENOSPC: no space left on device, write".
    const what = /^[A-Z0-9]+: ([^,]+)/.exec(message)?.[1] ?? message;
    return new HoldfastError(
      CODES[code] ?? 'system',
      path === undefined ? what : `${path}: ${what}`,
      { code, call: syscall },
      thrown,
    );
  }
  const addon = code === 'MODULE_NOT_FOUND' ? MISSING_ADDON.exec(message)?.[1] : undefined;
  if (addon !== undefined)
    return new HoldfastError(
      'configuration',
      `the addon ${addon} is not compiled: run ${BUILD_ADDONS}`,
      {},
      thrown,
    );
  // Our addons use the OpenSSL inside Node, so not every build of Node is fit for them.
  if (code === 'ERR_DLOPEN_FAILED')
    return new HoldfastError(
      'configuration',
      `Node ${process.version} with OpenSSL ${process.versions.openssl} cannot load an addon (${message}): use the Node of the release, or an official build for glibc`,
      { node: process.execPath },
      thrown,
    );
  if (code === 'ERR_MODULE_NOT_FOUND' && MISSING_BINDING.test(message))
    return new HoldfastError('configuration', `this command needs ${NO_PKCS11JS}`, {}, thrown);
  return new HoldfastError(
    'alarm',
    `an error of this program: ${thrown instanceof Error ? thrown.message : String(thrown)}`,
    {},
    thrown,
  );
}

/**
 * Escapes control characters. (Attack: a file name or a server's message that moves the cursor and overwrites
 * earlier output.)
 */
export function plain(text: string): string {
  // Show a lone surrogate as \xNN. It stands for a byte of a file name that is not UTF-8
  // (backup/format/tar/names.ts).
  const whole = text.replace(
    /[\udc80-\udcff]/gu,
    (character) => `\\x${(character.charCodeAt(0) - 0xdc00).toString(16)}`,
  );
  return escapeInvisible(whole);
}

/**
 * Escapes line feeds too, for a line of a report. (Attack: data with a line feed that adds a line of its own,
 * such as "good".)
 */
export function plainLine(text: string): string {
  return plain(text).replaceAll('\n', '\\n');
}
