/** Values of a known length are read in one call. A module in front of SoftHSM counts the calls. */
import { createRequire } from 'node:module';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { closeAll } from '../../../scripts/bench/cleanup.ts';
import { countingModule } from '../../../scripts/bench/slow-hsm.ts';
import { findToken } from '../../../src/hsm/pkcs11/binding/find.ts';
import { type Handle, Module, P11, type Session } from '../../../src/hsm/pkcs11/binding/pkcs11.ts';
import { openToken } from '../../../src/hsm/pkcs11/token.ts';
import { createNodeKeys } from '../../../src/hsm/provisioning/creation.ts';
import { concatBytes, NO_ID, utf8 } from '../../../src/protocol/base/bytes.ts';
import { NEW_COUNTERS } from '../../../src/protocol/quorum/counters.ts';
import { CONTEXT, sealFor } from './sealed.ts';
import { makeSoftHsm } from './softhsm.ts';

const hsm = makeSoftHsm(['node']);
const counting = countingModule(0);
const VALUE = utf8('ten bytes.');
let session: Session;
let object: Handle;

const create = () =>
  session.create({ [P11.CKA_CLASS]: P11.CKO_DATA, [P11.CKA_LABEL]: 'label', [P11.CKA_VALUE]: VALUE });

beforeAll(() => {
  createNodeKeys({ ...hsm.config('node'), pages: 4 });
  const module = new Module(counting.path);
  session = module.openSession(findToken(module, { label: 'node' }), hsm.config('node').pin);
  object = create();
});
afterAll(async () => {
  session?.close();
  hsm.remove();
  await closeAll();
});

function counted<T>(work: () => T): [T, number] {
  const before = counting.counts().calls;
  return [work(), counting.counts().calls - before];
}

it.each([
  ['its length', 10, 1],
  ['a greater length', 32, 1],
  ['no length', 0, 2],
  ['too short a length', 9, 3],
])('Session.read returns the whole attribute value with %s', (_, length, calls) => {
  expect(counted(() => session.read(object, P11.CKA_VALUE, length))).toEqual([VALUE, calls]);
});

it('the values of several attributes are read without being mixed up', () => {
  const read = () => session.readAll(object, [P11.CKA_LABEL, P11.CKA_VALUE], [8, 10]);
  expect(counted(read)).toEqual([[utf8('label'), VALUE], 1]);
});

it.each([0, 10])("Session.read reports the HSM's return code, with an expected length of %i", (length) => {
  const gone = create();
  session.destroy(gone);
  expect(() => session.read(gone, P11.CKA_VALUE, length)).toThrow(
    expect.objectContaining({
      message: expect.stringMatching(/^C_GetAttributeValue answers CKR_OBJECT_HANDLE_INVALID for /),
      returned: P11.CKR_OBJECT_HANDLE_INVALID,
    }),
  );
});

it('an evaluation takes 13 PKCS#11 calls and a commit 5, as the performance page says', async () => {
  const token = await openToken({
    ...hsm.config('node'),
    module: counting.path,
    workers: 1,
    deadlineMs: 120_000,
  });
  onTestFinished(() => token.close());
  const { sealed, publicShare } = sealFor(token, 7n);
  const callsOf = async (work: () => Promise<unknown>) => {
    // The first time also finds keys.
    await work();
    const before = counting.counts().calls;
    await work();
    return counting.counts().calls - before;
  };
  expect(await callsOf(() => token.evaluate(sealed, CONTEXT, concatBytes(publicShare, publicShare)))).toBe(
    13,
  );
  expect(await callsOf(() => token.counters.commit(NO_ID, { ...NEW_COUNTERS, voted: 1 }))).toBe(5);
});

describe('the addon refuses', () => {
  const { readerOf } = createRequire(import.meta.url)('../../../src/hsm/pkcs11/attributes.node');
  const template = (...numbers: bigint[]) => Buffer.from(new BigUint64Array(numbers).buffer);
  const [handle, values] = [Buffer.alloc(8), Buffer.alloc(16)];

  it.each([
    ['expected four buffers', [handle, handle, template(1n, 1n)]],
    ['expected two handles', [handle, Buffer.alloc(4), template(1n, 1n), values]],
    ['expected one to four attributes', [handle, handle, Buffer.alloc(80), values]],
    ['the values do not fit', [handle, handle, template(1n, 9n, 2n, 8n), values]],
    ['the values do not fit', [handle, handle, template(1n, 1n, 2n, 2n ** 64n - 1n), values]],
  ])('arguments: %s', (message, given) => {
    expect(() => readerOf(counting.path)(...given)).toThrow(message);
  });

  it('a module that is not loaded', () => {
    expect(() => readerOf('/nonexistent.so')).toThrow('the module is not loaded');
  });
});
