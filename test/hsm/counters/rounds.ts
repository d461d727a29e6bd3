/** What the process that is killed and the test that judges it must agree on. */
import { createHash } from 'node:crypto';
import { type Id, toHex } from '../../../src/protocol/base/bytes.ts';

export const PAGES = 3;
/** So few objects, and slots in a digest, that every few commits make a digest or fold a page. */
export const BANK_OPTIONS = { objectsMax: 12 + PAGES + 6, digestMax: 12 };
export const SLOTS = Array.from(
  { length: 5 },
  (_, n) => toHex(createHash('sha256').update(`slot ${n}`).digest()) as Id,
);
