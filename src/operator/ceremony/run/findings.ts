/**
 * Collects the findings of the check before a ceremony. It goes on after an error, so that one problem never
 * hides another.
 */
import { fail, HoldfastError } from '#protocol/base';
import { describe } from '../../report.ts';

export interface Finding {
  /** `incomplete`: something could not be tested in advance, so the ceremony may still fail at it. */
  readonly level: 'ok' | 'note' | 'incomplete' | 'error';
  readonly subject: string;
  readonly message: string;
}

export const describeFinding = ({ level, subject, message }: Finding): string =>
  `${level}: ${subject}: ${message}`;

/** Collects the findings about one subject. */
export interface Subject {
  readonly hasFailed: boolean;
  add(level: Exclude<Finding['level'], 'error'>, message: string): void;
  refuse(message: string): void;
  /** Records the error of `work` in place of throwing it. @returns undefined if it failed */
  attempt<T>(work: () => T | Promise<T>): Promise<T | undefined>;
}

export class Findings {
  readonly #all: Finding[] = [];
  readonly #errors: { readonly subject: string; readonly error: HoldfastError }[] = [];
  readonly #report: ((finding: Finding) => void) | undefined;

  constructor(report?: (finding: Finding) => void) {
    this.#report = report;
  }

  about(subject: string): Subject {
    const errors = this.#errors;
    const addError = (error: HoldfastError): void => {
      if (this.#add({ level: 'error', subject, message: describe(error) })) errors.push({ subject, error });
    };
    return {
      get hasFailed() {
        return errors.some((error) => error.subject === subject);
      },
      add: (level, message) => void this.#add({ level, subject, message }),
      refuse: (message) => addError(new HoldfastError('configuration', message)),
      async attempt(work) {
        try {
          return await work();
        } catch (error) {
          if (!(error instanceof HoldfastError)) throw error;
          addError(error);
          return undefined;
        }
      },
    };
  }

  /**
   * Returns the verdict of the check.
   * @throws the first error, with the number of further errors
   */
  conclude(): 'passed' | 'incomplete' {
    const [first, ...others] = this.#errors;
    if (first === undefined)
      return this.#all.some(({ level }) => level === 'incomplete') ? 'incomplete' : 'passed';
    const { subject, error } = first;
    const more = others.length === 0 ? '' : `. Further problems: ${others.length}`;
    const message = `the checks have failed, and nothing was done: ${subject}: ${error.message}${more}`;
    return fail(error.code, message, error.evidence, error);
  }

  /** Adds a finding, and returns whether it is new. */
  #add(finding: Finding): boolean {
    if (this.#all.some((other) => describeFinding(other) === describeFinding(finding))) return false;
    this.#all.push(finding);
    this.#report?.(finding);
    return true;
  }
}
