/**
 * Refuses requests while this token cannot know all the fleet's accounts (docs/spec/restore.md, "Before the
 * fleet opens").
 */

import type { Id } from '#protocol/base';
import { type Refusal, refuse } from '#protocol/member';
import type { MemberDependencies } from '../member/dependencies.ts';
import type { Driver } from '../member/driver.ts';

/**
 * Returns a refusal, or undefined if the request may proceed.
 * @param slot the slot that the request reads; undefined if the request brings a record, or names no slot
 */
export async function refuseWhileClosed(
  { token: { counters } }: MemberDependencies,
  driver: Driver,
  slot?: Id,
): Promise<Refusal | undefined> {
  if (!driver.restore.isLoaded) await driver.restore.load();
  while (!driver.limits.isLoaded) await driver.limits.load();
  if (driver.restore.isPending && counters.quarantined) return tryLater('is being restored from a snapshot');
  if (driver.absence.isReturning) return tryLater('has missed a restore, and resynchronises');
  const isDeferred = slot !== undefined && driver.deferred.has(slot);
  if (!driver.isNewSuccessor && !isDeferred) return undefined;
  const isKnown = slot !== undefined && (await counters.read(slot)).active > 0;
  return isKnown ? undefined : tryLater('has replaced a token, and does not know all accounts yet');
}

/** Refuses with `no-quorum`, because every release of the client knows that code. */
const tryLater = (why: string): Refusal => refuse('no-quorum', `this member ${why}`, { starting: true });
