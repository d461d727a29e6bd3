/**
 * Tests how the HSM stores data objects, where the counters live: how large one may be, how many there is
 * space for, and whether a new session finds them. It makes token objects, and destroys all of them.
 */

import { equalBytes } from '#protocol/base';
import { PAGE_BYTES_MIN } from '../../counters/objects.ts';
import { type Handle, HsmError, P11, type Session } from '../../pkcs11/binding/pkcs11.ts';
import { accountsIn, PAGES_MAX } from '../capacity.ts';
import { pagesWorth } from '../create-counters.ts';
import { sweep, TEMPORARY } from '../temporary.ts';
import { type Check, type CheckResult, describeRefusal, runCheck } from './result.ts';

const TEST_OBJECT = { ...TEMPORARY, [P11.CKA_CLASS]: P11.CKO_DATA };

/** The token's capacity for a node's counters. */
export interface Capacity {
  readonly pages: number;
  readonly pageBytes: number;
  readonly accounts: number;
}

/**
 * @param bytesMax the largest page that a node would write @param bytesTotal how much to write at most, for
 * all pages
 * @returns `largest`: the bytes of the largest object; `capacity`, unless no page fits
 */
export function checkStorage(
  session: Session,
  bytesMax: number,
  bytesTotal: number,
): { trials: Check[]; largest: number; capacity?: Capacity } {
  let bytes = 0;
  let capacity: Capacity | undefined;
  const checks = [
    runCheck('size of an object', false, () => {
      bytes = largestObject(session, bytesMax);
      const enough = bytes >= PAGE_BYTES_MIN;
      const limit = bytes === bytesMax ? 'or more' : 'at most';
      return {
        works: enough,
        found: `${bytes} bytes ${limit}; a page of counters needs ${PAGE_BYTES_MIN}`,
        numbers: { bytes },
      };
    }),
    runCheck('number of objects', false, () => {
      if (bytes < PAGE_BYTES_MIN) return { works: undefined, found: 'not tried, because no page fits' };
      const pages = Math.min(PAGES_MAX, Math.ceil(bytesTotal / bytes));
      const { objects, refusal } = fill(session, bytes, pagesWorth(pages, bytes));
      capacity = capacityOf(objects, bytes);
      const found = `${objects} of ${bytes} bytes${refusal === undefined ? ' or more' : `; then ${refusal}`}`;
      return { works: capacity.pages > 0, found, numbers: { objects } };
    }),
  ];
  return { trials: checks, largest: bytes, ...(capacity && { capacity }) };
}

/**
 * The largest value that the HSM takes and returns unchanged, up to `limit`. 0 if it takes no object at all.
 */
export function largestObject(session: Session, limit: number): number {
  if (acceptsObjectOf(session, limit)) return limit;
  let taken = 0;
  let refused = limit;
  while (refused - taken > 1) {
    const middle = Math.floor((taken + refused) / 2);
    if (acceptsObjectOf(session, middle)) taken = middle;
    else refused = middle;
  }
  return taken;
}

function acceptsObjectOf(session: Session, bytes: number): boolean {
  const value = new Uint8Array(bytes).fill(0xa5);
  let object: Handle;
  try {
    object = create(session, value);
  } catch (error) {
    if (error instanceof HsmError) return false;
    throw error;
  }
  try {
    return equalBytes(session.read(object, P11.CKA_VALUE), value);
  } finally {
    session.destroy(object);
  }
}

function fill(session: Session, bytes: number, limit: number): { objects: number; refusal?: string } {
  const created: Handle[] = [];
  const value = new Uint8Array(bytes).fill(0xa5);
  try {
    while (created.length < limit) created.push(create(session, value));
    return { objects: created.length };
  } catch (error) {
    return { objects: created.length, refusal: describeRefusal(error) };
  } finally {
    for (const object of created) session.destroy(object);
  }
}

function capacityOf(objects: number, pageBytes: number): Capacity {
  let pages = PAGES_MAX;
  while (pages > 0 && pagesWorth(pages, pageBytes) > objects) pages -= 1;
  return { pages, pageBytes, accounts: accountsIn(pages, pageBytes) };
}

/** Whether the token holds any data object. A node may be running then, and needs the space for its next vote. */
export function holdsData(session: Session): boolean {
  return session.find({ [P11.CKA_CLASS]: P11.CKO_DATA }).length > 0;
}

/** Creates an object in one session, and looks for it in the next. */
export function checkPersistence(open: () => Session): CheckResult {
  const value = Buffer.from('holdfast check');
  const first = open();
  create(first, value);
  first.close();
  const second = open();
  try {
    const [found] = second.find(TEST_OBJECT);
    const same = found !== undefined && equalBytes(second.read(found, P11.CKA_VALUE), value);
    return {
      works: same,
      found: same
        ? 'a new session finds what the last one made'
        : 'a new session does not find what the last one made',
    };
  } finally {
    sweep(second);
    second.close();
  }
}

export function create(session: Session, value: Uint8Array): Handle {
  return session.create({ ...TEST_OBJECT, [P11.CKA_PRIVATE]: true, [P11.CKA_VALUE]: value });
}
