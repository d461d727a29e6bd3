/** Node replaces the bytes of an argument that are not UTF-8. It would then name another file. */
import { readFile } from 'node:fs/promises';
import { plainLine } from '#platform/output';
import { fail } from '#protocol/base';
import { decodeName, isUtf8 } from '../format/tar/names.ts';

const TAKES_NAMES = /^--(only|exclude)(=|$)/;

/** Writes such names as a listing prints them. @throws `path` where that form is not understood */
export async function withRawNames(args: readonly string[]): Promise<string[]> {
  const line = await readFile('/proc/self/cmdline').catch(() => undefined);
  const raw =
    line === undefined
      ? args
      : decodeName(line)
          .split('\0')
          .slice(-args.length - 1, -1);
  return args.map((word, i) => {
    const name = raw[i] ?? word;
    if (isUtf8(name)) return word;
    const option = args.slice(0, i + 1).findLast((word) => word.startsWith('--')) ?? '';
    if (TAKES_NAMES.test(option)) return plainLine(name);
    return fail('path', `${plainLine(name)} is not UTF-8: rename it, or name a folder above it`);
  });
}
