/**
 * Collects the findings of `holdfast doctor`: the result of each check, and what people must do by which
 * date.
 */
import { EXPIRIES, HoldfastError, REMEDIES, warningMs } from '#protocol/base';

export type Level = 'ok' | 'warning' | 'error';

export interface Finding {
  readonly level: Level;
  /** The thing that was checked. */
  readonly subject: string;
  readonly message: string;
  /** The next step, for a problem of a running node. */
  readonly next?: string;
}

export interface Duty {
  readonly level: Level;
  readonly what: string;
  /** The deadline, in ISO 8601. Absent if the duty has none. */
  readonly due?: string;
  /** The consequence of neglecting the duty. */
  readonly otherwise: string;
  readonly command: string;
}

export class Report {
  readonly findings: Finding[] = [];
  readonly duties: Duty[] = [];

  get errors(): number {
    return [...this.findings, ...this.duties].filter(({ level }) => level === 'error').length;
  }

  add(level: Level, subject: string, message: string, next?: string): void {
    const isKnown = this.findings.some(
      (finding) => finding.subject === subject && finding.message === message,
    );
    if (!isKnown) this.findings.push({ level, subject, message, ...(next && { next }) });
  }

  /** Replaces the advice for a subject, when a later check has found the cause. */
  advise(subject: string, next: string): void {
    for (const [i, one] of this.findings.entries())
      if (one.subject === subject && one.level !== 'ok') this.findings[i] = { ...one, next };
  }

  /**
   * Runs a check, and records its error as a finding instead of throwing it.
   * @param passed the message if the check passes; by default none
   * @returns undefined if it failed
   */
  async check<T>(subject: string, work: () => T | Promise<T>, passed?: string): Promise<T | undefined> {
    try {
      const result = await work();
      if (passed !== undefined) this.add('ok', subject, passed);
      return result;
    } catch (error) {
      this.add('error', subject, describe(error));
      return undefined;
    }
  }

  expiresAt(
    dueMs: number,
    kind: keyof typeof EXPIRIES,
    duty: Pick<Duty, 'what' | 'otherwise'>,
    lifeMs?: number,
  ): void {
    this.dueAt(dueMs, warningMs(kind, lifeMs), { ...duty, command: REMEDIES[EXPIRIES[kind].problem] });
  }

  /**
   * Adds a duty with a deadline.
   * @param warnMs how long before `dueMs` somebody should begin
   */
  dueAt(dueMs: number, warnMs: number, duty: Omit<Duty, 'level' | 'due'>): void {
    const leftMs = dueMs - Date.now();
    const level = leftMs <= 0 ? 'error' : leftMs < warnMs ? 'warning' : 'ok';
    this.duties.push({ level, ...duty, due: new Date(dueMs).toISOString() });
  }
}

export function describe(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  // Fall back to the error's code. If a host name has several addresses and all fail, the error has a code
  // and no message.
  const message = error.message || String((error as NodeJS.ErrnoException).code);
  const evidence = Object.entries(error instanceof HoldfastError ? error.evidence : {});
  const news = evidence.filter(([name, value]) => name !== 'answer' || !message.includes(String(value)));
  const details = news.map((added) => added.join(': ')).join(', ');
  return details === '' ? message : `${message} (${details})`;
}
