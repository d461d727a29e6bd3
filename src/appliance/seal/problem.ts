/** Why a host cannot open its token. The operator's tools have a remedy for each cause. Pure. */
import { firmwareId } from '#protocol/attestation';
import { HoldfastError } from '#protocol/base';
import { type Boot, type DescribedFirmware, describeDifference } from '../firmware/boot.ts';

export type Cause = 'other-image' | 'other-firmware' | 'old-disk' | 'damaged' | 'device-error' | 'token-disk';

export interface Problem {
  readonly cause: Cause;
  readonly message: string;
}

export class Unopened extends HoldfastError {
  readonly problem: Problem;

  constructor(cause: Cause, message: string) {
    super('system', message);
    this.problem = { cause, message };
  }
}

export function problemOf(error: unknown): Problem {
  if (error instanceof Unopened) return error.problem;
  const { message } = error as Error;
  const isDamaged = error instanceof HoldfastError && error.code === 'malformed';
  return { cause: isDamaged ? 'damaged' : 'device-error', message };
}

/**
 * @param errors why each seal for the running image failed to open
 * @param labels the labels of those seals, where they have one
 */
export function whyNoneOpens(
  errors: readonly unknown[],
  labels: readonly DescribedFirmware[],
  boot: Boot,
): Unopened {
  const [label] = labels;
  if (label && labels.every(({ firmware }) => firmwareId(firmware) !== firmwareId(boot.firmware)))
    return new Unopened('other-firmware', describeDifference(label, boot));
  const problems = errors.map(problemOf);
  // Report temporary and repairable causes first, so that the operator does not give up a token that can still open.
  const causes: readonly Cause[] = ['device-error', 'old-disk', 'other-firmware', 'damaged'];
  const [first] = causes.flatMap((wanted) => problems.filter(({ cause }) => cause === wanted));
  return first
    ? new Unopened(first.cause, first.message)
    : new Unopened('other-image', 'there is no seal for this image');
}
