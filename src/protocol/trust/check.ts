/**
 * The checks of a client by name and in order (docs/spec/transparency.md, "Rules"), and the checklist that
 * collects their results. Every check has a result, so skipped checks are as visible as failed ones. People
 * read `message`, and programs read the rest.
 */

import { type Evidence, fail, HoldfastError } from '../base/errors.ts';
import { sentence } from '../base/text/sentence.ts';

/** All checks of a bundle, in order (docs/spec/transparency.md, "Rules"). */
export const checkNames = [
  'bundle-form',
  'roots',
  'entry-form',
  'namespace',
  'release',
  'nodes',
  'inclusion',
  'witness',
  'operator',
  'third-parties',
  'sequence',
  'log-forward',
  'validity',
  'freshness',
  'fleet',
  'spread',
  'simulated',
] as const;
/** The name of a check, from `checkNames`. */
export type CheckName = (typeof checkNames)[number];

/**
 * The checks that establish whose keys these are. A recovery needs them, and reports failures of the others
 * as warnings.
 */
export const NEEDED_TO_RECOVER: readonly CheckName[] = [
  'bundle-form',
  'roots',
  'entry-form',
  'namespace',
  'release',
  'nodes',
  'inclusion',
  'witness',
  'operator',
  'third-parties',
  'fleet',
  'simulated',
];

/**
 * The result of a check. `failed`: do not use these keys. `warning`: worth knowing, but not needed for what
 * the client is about to do. `skipped`: not checked, because an earlier check did not pass; never treat it as
 * passed.
 */
export type CheckResult = 'passed' | 'failed' | 'warning' | 'skipped';

/** The result of one check of a bundle. */
export interface Check {
  /** One of `checkNames`. */
  readonly name: CheckName;
  readonly result: CheckResult;
  /** The result in one sentence. */
  readonly message: string;
  /** Values that explain the result, such as digests and times. */
  readonly evidence: Evidence;
}

/** The result of a check that holds, with the value for later checks. */
export interface Passed<T> {
  readonly value: T;
  readonly message: string;
  readonly evidence?: Evidence;
  /** Set if the check passed, but its message is a warning. */
  readonly warning?: true;
}

/** Fails a check. The message says what does not hold. */
export const failCheck = (message: string, evidence?: Evidence): never =>
  fail('untrusted-bundle', message, evidence);

export class Checklist {
  readonly checks: Check[] = [];
  readonly #needed: (name: CheckName) => boolean;

  /** @param needed whether a failure of this check fails the bundle, or is only a warning */
  constructor(needed: (name: CheckName) => boolean) {
    this.#needed = needed;
  }

  /**
   * Runs one check with the values of earlier ones. Skips it if one of those checks produced no value.
   * @param body throws a HoldfastError if the check does not hold; its message becomes the check's
   */
  check<const N extends readonly unknown[], T>(
    name: CheckName,
    needs: { readonly [K in keyof N]: N[K] | undefined },
    body: (...needs: N) => Passed<T>,
  ): T | undefined {
    if (needs.some((need) => need === undefined)) {
      this.#record(name, 'skipped', 'Not checked: a check that this one needs did not pass.', {});
      return undefined;
    }
    try {
      const { value, message, evidence = {}, warning } = body(...(needs as unknown as N));
      this.#record(name, warning === true ? 'warning' : 'passed', message, evidence);
      return value;
    } catch (error) {
      // Any other error is a bug of ours, and must not look like a verdict.
      if (!(error instanceof HoldfastError)) throw error;
      this.#record(name, this.#needed(name) ? 'failed' : 'warning', sentence(error.message), error.evidence);
      return undefined;
    }
  }

  #record(name: CheckName, result: CheckResult, message: string, evidence: Evidence): void {
    this.checks.push({ name, result, message, evidence });
  }

  /** Whether no needed check failed or was skipped. */
  get trusted(): boolean {
    return this.checks.every(
      ({ name, result }) =>
        result === 'passed' || result === 'warning' || (result === 'skipped' && !this.#needed(name)),
    );
  }

  resultOf(name: CheckName): CheckResult | undefined {
    return this.checks.find((check) => check.name === name)?.result;
  }
}
