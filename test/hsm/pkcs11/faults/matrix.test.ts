/**
 * Every call to an HSM can fail in every way that HSMs fail. A token then refuses with a code that says so,
 * or answers rightly. It is well again afterwards, and has what it acknowledged.
 */
import { createHash } from 'node:crypto';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { openToken, type Token } from '../../../../src/hsm/pkcs11/token.ts';
import { createNodeKeys } from '../../../../src/hsm/provisioning/creation.ts';
import { concatBytes, type Id, toHex } from '../../../../src/protocol/base/bytes.ts';
import { HoldfastError } from '../../../../src/protocol/base/errors.ts';
import { encodePoint, GENERATOR, multiply } from '../../../../src/protocol/oprf/point.ts';
import { NEW_COUNTERS } from '../../../../src/protocol/quorum/counters.ts';
import { CONTEXT, sealFor } from '../sealed.ts';
import { makeSoftHsm } from '../softhsm.ts';
import { type Fault, Shim } from './shim.ts';

const CKR = {
  GENERAL_ERROR: 0x5,
  DEVICE_ERROR: 0x30,
  DEVICE_MEMORY: 0x31,
  DEVICE_REMOVED: 0x32,
  OBJECT_HANDLE_INVALID: 0x82,
};
/** What one HSM answers after it was restarted. */
const CKR_OF_A_VENDOR = 0x8000_0384;
const CKR_PIN_EXPIRED = 0xa3;
const CKR_WRAPPED_KEY_INVALID = 0x110;

/** What a node calls to come back to its HSM. */
const RETURNING = [
  'C_OpenSession',
  'C_Login',
  'C_GetSlotList',
  'C_GetTokenInfo',
  'C_GetMechanismList',
  'C_Finalize',
  'C_Initialize',
];

/** All that a node calls once it runs. */
const CALLS = [
  ...[
    'C_SignInit',
    'C_Sign',
    'C_DeriveKey',
    'C_UnwrapKey',
    'C_WrapKey',
    'C_CreateObject',
    'C_CopyObject',
    'C_DestroyObject',
  ],
  ...[
    'C_SetAttributeValue',
    'C_GetAttributeValue',
    'C_FindObjectsInit',
    'C_FindObjects',
    'C_FindObjectsFinal',
  ],
  ...RETURNING,
];

const FAULTS: Readonly<Record<string, Omit<Fault, 'function'>>> = {
  'says once that the HSM was removed': { action: 'answer', value: CKR.DEVICE_REMOVED, times: 1 },
  'fails three times for no reason': { action: 'answer', value: CKR.GENERAL_ERROR, times: 3 },
  'says that the HSM is full': { action: 'answer', value: CKR.DEVICE_MEMORY, times: 1 },
  'does its work and reports a failure': { action: 'answer-after', value: CKR.DEVICE_ERROR, times: 1 },
  'says that an object has vanished': { action: 'answer', value: CKR.OBJECT_HANDLE_INVALID, times: 1 },
  'answers a code of its vendor': { action: 'answer', value: CKR_OF_A_VENDOR, times: 1 },
  'hangs beyond the deadline': { action: 'hang', value: 3_500, times: 1 },
  'finds all sessions closed': { action: 'close-sessions', times: 1 },
  'finds nobody logged in': { action: 'log-out', times: 1 },
};

const cells = CALLS.flatMap((call) => Object.keys(FAULTS).map((fault) => [call, fault] as const));
/** One of each call and each fault in a short run, all in a long one. */
const tried =
  process.env['HOLDFAST_LONG'] === '1'
    ? cells
    : cells.filter((_, i) => i % (Object.keys(FAULTS).length + 1) === 0);

const hsm = makeSoftHsm(['node']);
const shim = new Shim(hsm.folder);
const config = { ...hsm.config('node'), module: shim.module, workers: 1, deadlineMs: 3_000 };
const slot = toHex(createHash('sha256').update('slot').digest()) as Id;
const scalar = 5n;
const element = concatBytes(encodePoint(GENERATOR), encodePoint(GENERATOR));
const answer = encodePoint(multiply(GENERATOR, scalar)).subarray(1);
let token: Token;
let share: ReturnType<typeof sealFor>;
/** What the token acknowledged last, and the highest that it was asked to count. */
let acknowledged = 0;
let asked = 0;

beforeAll(async () => {
  createNodeKeys({ ...config, pages: 4 });
  token = await openToken(config);
  share = sealFor(token, scalar);
});
afterEach(() => shim.heal());
afterAll(async () => {
  await token?.close();
  hsm.remove();
});

async function count(): Promise<void> {
  asked += 1;
  const voted = asked;
  await token.counters.commit(slot, { ...NEW_COUNTERS, voted });
  acknowledged = voted;
}

/** @returns the codes of the refusals. What is answered must be right. */
async function useAll(): Promise<string[]> {
  const refusals: string[] = [];
  const refused = (error: unknown) => {
    if (!(error instanceof HoldfastError)) throw error;
    refusals.push(error.code);
  };
  await token.sign(element).then((signature) => expect(signature).toHaveLength(64), refused);
  await token
    .open(share.sealed, CONTEXT, share.publicShare)
    .then((opens) => expect(opens).toBe(true), refused);
  await token
    .evaluate(share.sealed, CONTEXT, element)
    .then((got) => expect(got.subarray(0, 32)).toEqual(answer), refused);
  await count().catch(refused);
  return refusals;
}

/** No fault of this file may end the process. */
async function recover(): Promise<void> {
  while (token.state === 'away') await new Promise((resolve) => setTimeout(resolve, 20));
  expect(token.state).toBe('up');
}

it.each([
  ['C_Sign', () => token.sign(element)],
  ['C_DeriveKey', () => token.evaluate(share.sealed, CONTEXT, element)],
])('an unknown return code from %s makes a token open new sessions', async (call, use) => {
  shim.set({ function: call, action: 'answer', value: CKR_OF_A_VENDOR });
  await expect(use()).rejects.toMatchObject({
    code: 'token-unavailable',
    evidence: { returned: '0x80000384' },
  });
  expect(token.state).toBe('away');
  shim.heal();
  await recover();
  expect(await useAll()).toEqual([]);
});

it('one invalid handle during a commit is not mistaken for a takeover by another process', async () => {
  // The new object is read back first.
  shim.set({
    function: 'C_GetAttributeValue',
    action: 'answer',
    value: CKR.OBJECT_HANDLE_INVALID,
    after: 1,
    times: 1,
  });
  await expect(count()).rejects.toMatchObject({ code: 'token-unavailable' });
  await recover();
  await count();
});

it('a PIN-related return code ends the process only if a login returns it', async () => {
  shim.set({ function: 'C_CreateObject', action: 'answer', value: CKR_PIN_EXPIRED, times: 1 });
  await expect(count()).rejects.toThrow();
  await recover();
});

it('opening the token is retried after a failed call', async () => {
  await count();
  await token.close();
  shim.set({ function: 'C_FindObjectsInit', action: 'answer', value: CKR_OF_A_VENDOR, times: 1 });
  token = await openToken(config);
  expect([shim.hasFailed, (await token.counters.read(slot)).voted]).toEqual([true, acknowledged]);
});

it('a PKCS#11 function that fails on every call is reported until it works again', async () => {
  shim.set({ function: 'C_Sign', action: 'answer', value: CKR.DEVICE_ERROR });
  while (token.failing === undefined)
    await token.sign(element).catch(() => new Promise((resolve) => setTimeout(resolve, 20)));
  expect(token.failing).toEqual({ call: 'C_Sign', returned: '0x30' });
  shim.heal();
  await recover();
  await token.sign(element);
  expect(token.failing).toBeUndefined();
});

it('an HSM that cannot open any share is reported as failing, no registration is blamed, and the token recovers when the HSM does', async () => {
  shim.set({ function: 'C_UnwrapKey', action: 'answer', value: CKR_WRAPPED_KEY_INVALID });
  while (token.failing === undefined) {
    await expect(token.open(share.sealed, CONTEXT, share.publicShare)).rejects.toMatchObject({
      code: 'token-unavailable',
    });
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
  expect(token.failing).toEqual({ call: 'C_UnwrapKey', returned: '0x110' });
  shim.heal();
  while (token.state === 'away') await new Promise((resolve) => setTimeout(resolve, 20));
  expect(await token.open(share.sealed, CONTEXT, share.publicShare)).toBe(true);
  expect(token.failing).toBeUndefined();
});

describe.each(tried)('when %s', (call, fault) => {
  it(`${fault}, a token refuses with a reason or answers correctly, and recovers with all that it acknowledged`, async () => {
    if (RETURNING.includes(call)) {
      shim.set({ function: 'C_SignInit', action: 'answer', value: CKR.DEVICE_REMOVED, times: 1 });
      await expect(token.sign(element)).rejects.toMatchObject({ code: 'token-unavailable' });
    }
    shim.set({ function: call, ...(FAULTS[fault] as Fault) });
    const refusals = await useAll();
    expect(refusals.filter((code) => !['token-unavailable', 'token-full', 'timeout'].includes(code))).toEqual(
      [],
    );
    if (!RETURNING.includes(call)) shim.heal();
    await recover();
    expect((await token.counters.read(slot)).voted).toBeOneOf([acknowledged, asked]);
    expect(await useAll()).toEqual([]);
  });
});
