/** Ends a command that a schedule can run. Nobody may read its warnings, so its exit code reports a key at risk. */
import { EXIT, say } from '#platform/output';
import type { Session } from '../device/account/session.ts';
import { findRisks, knownRisks } from '../device/backups/key-check.ts';
import { warnOfRisks } from '../device/backups/risks.ts';

/**
 * Waits for work that gets a key, and then finds the risks that are left: an unlock ends some. If the work fails, it
 * warns of the risks that this device knows of.
 */
export async function withRisks<T>(session: Session, work: Promise<T>) {
  try {
    return { result: await work, risks: await findRisks(session) };
  } catch (error) {
    warnOfRisks(await knownRisks(session), session.log);
    throw error;
  }
}

/** Call it after the command's work. */
export function endWithRisks(risks: readonly string[]): void {
  warnOfRisks(risks, say);
  if (risks.length > 0) process.exitCode = EXIT.keyAtRisk;
}
