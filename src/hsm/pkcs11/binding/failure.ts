/**
 * HSM errors, and checks of whether a return code means a refused PIN or a full token. The codes are never used to
 * decide whether the HSM or the input is at fault (capabilities/refusal.ts).
 */
import { type Code, type Evidence, HoldfastError } from '#protocol/base';
import { constantName, P11 } from './constants.ts';
import { roleOfCall } from './object-roles.ts';

/**
 * A failure that takes this long counts as a timeout. An HSM refuses within milliseconds, and a Luna's client
 * waits 20 s for an HSM that does not answer.
 */
const TIMEOUT_MS = 5_000;

/**
 * The HSM returned something other than CKR_OK. The message names the call, the return code and the object, as
 * vendor support needs.
 */
export class HsmError extends Error {
  override readonly name = 'HsmError';
  /** The return value, CKR_*. */
  readonly returned: number;
  readonly call: string;
  /** Whether the module probably gave up waiting for its HSM. The standard has no code for that. */
  readonly isTimeout: boolean;

  /** @param role what the call was about, such as "the identity key" */
  constructor(call: string, cause: unknown, role = roleOfCall(call), tookMs = 0) {
    const { code, message } = cause as { code?: number; message?: string };
    const returned = code ?? returnedIn(message);
    const answer = returned === -1 ? `fails (${message ?? 'unknown'})` : `answers ${nameOf(returned)}`;
    super(`${call} ${answer} for ${role}`, { cause });
    this.returned = returned;
    this.call = call;
    this.isTimeout = tookMs >= TIMEOUT_MS;
  }
}

/** From the Luna client's cryptoki_v2.h. Other vendors may mean something else by these numbers. */
const LUNA = {
  CKR_USER_NOT_AUTHORIZED: 0x8000_001a,
  CKR_MAX_OBJECT_COUNT_EXCEEDED: 0x8000_001b,
  CKR_HSM_STORAGE_FULL: 0x8000_002a,
  CKR_DEVICE_TIMEOUT: 0x8000_002b,
  CKR_CONTAINER_OBJECT_STORAGE_FULL: 0x8000_002c,
  CKR_ECC_POINT_INVALID: 0x8000_002f,
  CKR_OPERATION_NOT_ALLOWED: 0x8000_0030,
} as const;
const VENDOR_DEFINED = 0x8000_0000;

function nameOf(returned: number): string {
  if (returned < VENDOR_DEFINED) return constantName('CKR_', returned);
  const name = `CKR_VENDOR_DEFINED+0x${(returned - VENDOR_DEFINED).toString(16)}`;
  const [onLuna] = Object.entries(LUNA).find(([, value]) => value === returned) ?? [];
  return onLuna === undefined ? name : `${name} (on a Luna: ${onLuna})`;
}

/**
 * Extracts the return value from an error message such as "CKR_DEVICE_MEMORY:49". pkcs11js 2.1.7 has it only
 * there for C_CreateObject, C_FindObjects and some other calls.
 */
function returnedIn(message = ''): number {
  const [, value] = /^\w+:(\d+)$/.exec(message) ?? [];
  return value === undefined ? -1 : Number(value);
}

/**
 * The return values for a refused PIN. Such a PIN is never tried again, because a few wrong PINs lock a
 * token.
 */
const PIN_REFUSED: ReadonlySet<number> = new Set([
  P11.CKR_PIN_INCORRECT,
  P11.CKR_PIN_INVALID,
  P11.CKR_PIN_LEN_RANGE,
  P11.CKR_PIN_EXPIRED,
  P11.CKR_PIN_LOCKED,
  P11.CKR_USER_PIN_NOT_INITIALIZED,
]);

const FULL: ReadonlySet<number> = new Set([
  P11.CKR_DEVICE_MEMORY,
  LUNA.CKR_MAX_OBJECT_COUNT_EXCEEDED,
  LUNA.CKR_HSM_STORAGE_FULL,
  LUNA.CKR_CONTAINER_OBJECT_STORAGE_FULL,
]);

export const isFull = (error: unknown): boolean => error instanceof HsmError && FULL.has(error.returned);

const STANDARD = new Set<unknown>();
for (const name in P11)
  if (name.startsWith('CKR_') && name !== 'CKR_VENDOR_DEFINED') STANDARD.add(P11[name as keyof typeof P11]);

/**
 * Whether the error's code is not in the standard. After an HSM restarts, some such errors persist until the
 * sessions are reopened.
 */
export function isUnknown(error: unknown): boolean {
  return error instanceof HsmError && !STANDARD.has(error.returned);
}

/** Whether this error names no cause, and so may stand for a wrong PIN. */
export function isVague(error: HsmError): boolean {
  return isUnknown(error) || [P11.CKR_GENERAL_ERROR, P11.CKR_FUNCTION_FAILED].includes(error.returned);
}

/** Returns the evidence for a HoldfastError: the PKCS#11 call and the HSM's answer. */
export function answerOf({ call, returned, message }: HsmError): Evidence {
  return { call, returned: `0x${returned.toString(16)}`, answer: message };
}

/**
 * Turns an error of the HSM into `token-full`, `pin-refused` for a wrong PIN, or `token-unavailable`, with
 * the call and the HSM's answer. Returns other errors unchanged.
 */
export function asRefusal(error: unknown): unknown {
  if (!(error instanceof HsmError)) return error;
  if (PIN_REFUSED.has(error.returned)) {
    const why = error.returned === P11.CKR_PIN_EXPIRED ? " as expired: change it with the vendor's tool" : '';
    return new HoldfastError(
      'pin-refused',
      `the token refused its PIN${why}: ${error.message}`,
      answerOf(error),
      error,
    );
  }
  const code: Code = isFull(error) ? 'token-full' : 'token-unavailable';
  const what =
    error.returned === P11.CKR_SESSION_COUNT
      ? 'to open more sessions (a node needs `tokenSessions` plus two)'
      : 'a call';
  return new HoldfastError(code, `the token refused ${what}: ${error.message}`, answerOf(error), error);
}
