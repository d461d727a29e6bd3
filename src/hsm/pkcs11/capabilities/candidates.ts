/** Tries the alternative ways in which HSMs implement a feature, and reports why if none works. */
import { fail, HoldfastError } from '#protocol/base';
import { answerOf } from '../binding/failure.ts';
import { HsmError, type Session } from '../binding/pkcs11.ts';
import { withKeyPair } from '../shares/key-agreement.ts';
import { judge } from './refusal.ts';

export type Refusal = HsmError | HoldfastError;

/**
 * Runs a trial, and returns the HSM's refusal if it repeats (refusal.ts). Otherwise one random error would
 * make a node believe, until its next start, that its HSM lacks a sealing suite.
 * @param control a call that must succeed; by default making a key pair, which every node's token must do
 * @returns undefined if the trial works
 * @throws `HsmError` if the HSM is failing
 */
export function refusalOf(
  session: Session,
  trial: () => unknown,
  control = (): unknown => withKeyPair(session, 'sign', () => undefined),
): Refusal | undefined {
  try {
    return judge(trial, control).refusal;
  } catch (error) {
    if (error instanceof HoldfastError) return error;
    throw error;
  }
}

/**
 * Returns the first candidate whose trial works.
 * @param lacking the error message if none works
 * @throws as `refuse`
 */
export function firstThatWorks<T>(
  session: Session,
  candidates: readonly T[],
  trial: (candidate: T) => unknown,
  lacking: string,
): T {
  const refusals: Refusal[] = [];
  for (const candidate of candidates) {
    const refusal = refusalOf(session, () => trial(candidate));
    if (refusal === undefined) return candidate;
    refusals.push(refusal);
  }
  return refuse(lacking, refusals);
}

/**
 * @throws `token-unsuitable` that names every call which the HSM refused; the evidence is that of the first
 */
export function refuse(lacking: string, refusals: readonly Refusal[]): never {
  const first = refusals.find((refusal) => refusal instanceof HsmError);
  const reasons = new Set(refusals.map(({ message }) => message));
  return fail('token-unsuitable', `${lacking}: ${[...reasons].join('; ')}`, first && answerOf(first));
}
