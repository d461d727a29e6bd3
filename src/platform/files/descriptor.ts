/** A file descriptor for `using`. */
import { closeSync, openSync } from 'node:fs';

export function openForReading(path: string): Disposable & { readonly fd: number } {
  const fd = openSync(path, 'r');
  return { fd, [Symbol.dispose]: () => closeSync(fd) };
}
