/** Groups announcements into requests as a person sees them, such as one reset. Pure. */

import type { PendingChange, PendingKind } from './pending-changes.ts';

/** One request, such as a reset, with all its announcements. */
export interface PendingRequest {
  /** What each of its announcements does. */
  readonly kind: PendingKind;
  /** When the first of them was announced, in milliseconds since 1970. */
  readonly announcedMs: number;
  /** When the first of them can take effect, in milliseconds since 1970. Cancel the request before then. */
  readonly earliestMs: number;
  /** At least one, and at most one for each recovery method in a fleet. */
  readonly changes: readonly PendingChange[];
}

/**
 * The time span of one request. A call announces its deletions within seconds; the rest allows for slow nodes and a
 * retry.
 */
const REQUEST_SPAN_MS = 600_000;

/**
 * Groups announcements by request. Deletions of different recovery methods that were announced within ten minutes
 * are one request. Each other announcement is a request of its own, so that a reset never covers up a replacement, a
 * recovery or a second reset.
 * @param changes from `Vault.announced`, or the `waiting` of an overview
 * @returns the most urgent request first. Each change is in exactly one.
 * @throws nothing
 * @example
 * const [next] = groupChanges(await vault.announced());
 */
export function groupChanges(changes: readonly PendingChange[]): readonly PendingRequest[] {
  const groups: [PendingChange, ...PendingChange[]][] = [];
  for (const change of [...changes].sort((a, b) => announcedMsOf(a) - announcedMsOf(b))) {
    const group = groups.find((members) => members.every((member) => isSameRequest(member, change)));
    if (group === undefined) groups.push([change]);
    else group.push(change);
  }
  return groups
    .map((group) => ({
      kind: group[0].kind ?? 'unknown',
      announcedMs: announcedMsOf(group[0]),
      earliestMs: Math.min(...group.map(({ earliestMs = 0 }) => earliestMs)),
      changes: group,
    }))
    .sort((a, b) => a.earliestMs - b.earliestMs);
}

const announcedMsOf = ({ announcedMs = 0 }: PendingChange): number => announcedMs;

const slotOf = ({ fleet, method }: PendingChange): string => `${fleet} ${method.kind} ${method.name}`;

function isSameRequest(earlier: PendingChange, later: PendingChange): boolean {
  return (
    earlier.kind === 'deletion' &&
    later.kind === 'deletion' &&
    slotOf(earlier) !== slotOf(later) &&
    announcedMsOf(later) - announcedMsOf(earlier) <= REQUEST_SPAN_MS
  );
}
