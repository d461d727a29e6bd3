/**
 * SHA-256 through OpenSSL. The JavaScript version takes a tenth of the time that a node spends on reading a
 * record.
 */
import { hash } from 'node:crypto';
import type { Id } from '#protocol/base';
import { setHash } from '#protocol/statements';

/** Makes the whole process hash with OpenSSL from now on. */
export function hashWithOpenSsl(): void {
  setHash((bytes) => hash('sha256', bytes, 'hex') as Id);
}
