/** SHA-256 by OpenSSL. In JavaScript it is a tenth of what a node spends on reading a record. */
import { hash } from 'node:crypto';
import type { Id } from '#protocol/base';
import { setHash } from '#protocol/statements';

/** Holds for the whole process from now on. */
export function hashWithOpenSsl(): void {
  setHash((bytes) => hash('sha256', bytes, 'hex') as Id);
}
