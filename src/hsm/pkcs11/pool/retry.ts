/**
 * Classifies errors for the pool: which are transient and are retried, which are final, and which function of the
 * HSM keeps failing. One error says little, because HSMs fail now and then.
 */
import { type Evidence, HoldfastError } from '#protocol/base';

export const codeOf = (error: unknown): string | undefined =>
  error instanceof HoldfastError ? error.code : undefined;

export const awayError = (cause: HoldfastError | undefined): HoldfastError =>
  cause?.code === 'disk-full'
    ? new HoldfastError('token-unavailable', 'the token is unavailable, because its disk is full', {}, cause)
    : new HoldfastError('token-unavailable', 'the token is unavailable', cause?.evidence ?? {}, cause);

/** Whether the token refused the PIN. Only C_Login can show that, whatever code another call returns. */
export const isPinRefused = (error: unknown): boolean =>
  error instanceof HoldfastError &&
  error.code === 'pin-refused' &&
  (error.evidence['call'] ?? 'C_Login') === 'C_Login';

/**
 * Whether the error may go away with time. An HSM that refuses calls may recover, even if it cannot open any
 * share now. So may a machine that has no memory for a new process.
 */
export const isTransient = (error: unknown): boolean =>
  error instanceof HoldfastError
    ? ['token-unavailable', 'disk-full'].includes(error.code) || 'returned' in error.evidence
    : (error as NodeJS.ErrnoException).syscall === 'spawn';

/**
 * Whether to retry a failed start. A vendor-defined code from C_Login is not retried, because at startup the PIN
 * has not yet been accepted, and that code may mean a wrong PIN.
 */
export function isWorthRetrying(error: unknown): boolean {
  if (!(error instanceof HoldfastError) || isPinRefused(error)) return false;
  if (!['token-unavailable', 'token-unsuitable', 'token-full', 'pin-refused'].includes(error.code))
    return false;
  return error.evidence['call'] !== 'C_Login' || /^0x[0-9a-f]{1,3}$/.test(String(error.evidence['returned']));
}

export interface FailingCall {
  /** The function's name, such as `C_Sign`. */
  readonly call: string;
  /** The HSM's answer, CKR_* in hexadecimal. */
  readonly returned: string;
}

/** Failures in a row before a function counts as failing. */
const IN_A_ROW = 3;

export class Failures {
  /** Consecutive failures, by operation. */
  readonly #inARow = new Map<string, { readonly times: number; readonly last: FailingCall }>();

  /** @param evidence of the refusal; undefined for a success */
  note(operation: string, evidence: Evidence | undefined): void {
    if (evidence === undefined) {
      this.#inARow.delete(operation);
      return;
    }
    const { call, returned } = evidence;
    if (typeof call !== 'string' || typeof returned !== 'string') return;
    this.#inARow.set(operation, {
      times: (this.#inARow.get(operation)?.times ?? 0) + 1,
      last: { call, returned },
    });
  }

  get worst(): FailingCall | undefined {
    return [...this.#inARow.values()].find(({ times }) => times >= IN_A_ROW)?.last;
  }
}
