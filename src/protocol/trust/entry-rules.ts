/**
 * The rules for an entry itself, whatever its signatures say. Together with history-rules.ts, this is
 * the part of the witness's admission policy (docs/spec/transparency.md) that needs no network. The witness
 * refuses entries by it, the operator checks them before submitting, and audits of the log repeat it. Each
 * rule returns the fault, or undefined.
 */
import type { Evidence } from '../base/errors.ts';
import type { EntryFleet, FleetEntry } from '../fleet/entry.ts';
import { isAbsent } from '../fleet/tokens.ts';

export interface Violation {
  /** A plain sentence. */
  readonly words: string;
  readonly evidence: Evidence;
}
export type RuleResult = Violation | undefined;

export const violation = (words: string, evidence: Evidence): Violation => ({ words, evidence });

const DAY_MS = 24 * 60 * 60 * 1000;
/** Keys that nobody renews must expire. This allows a ceremony each year, with a month to spare. */
const VALIDITY_DAYS_MAX = 400;

/** `validity`: the entry is valid now, and for at most 400 days. */
export function checkValidity({ validFrom, validUntil }: FleetEntry, nowMs: number): RuleResult {
  const days = (validUntil - validFrom) / DAY_MS;
  if (days > VALIDITY_DAYS_MAX)
    return violation('the entry is valid for too long', { days, max: VALIDITY_DAYS_MAX });
  if (nowMs < validFrom) return violation('the entry is not valid yet', { validFrom: isoTime(validFrom) });
  if (nowMs >= validUntil)
    return violation('the entry is not valid any more', { validUntil: isoTime(validUntil) });
  return undefined;
}

/**
 * `nodes`, within one entry: at least a quorum of an active fleet's nodes signs now. (Attack: somebody with
 * the entry-signing keys and old signatures of the nodes publishes a fleet that is gone or compromised, and
 * people register there.) In a retiring fleet any number may be absent, because nobody registers there, and
 * people who recover have its keys from their backups.
 */
export function checkPresent(listed: EntryFleet): RuleResult {
  const { fleet, nodes, state } = listed;
  const present = nodes.filter((node) => !isAbsent(listed, node)).length;
  if (state !== 'active' || present >= fleet.quorum) return undefined;
  return violation('fewer nodes of an active fleet sign than its quorum', {
    fleet: fleet.id,
    got: present,
    expected: fleet.quorum,
  });
}

/** Formats a time as in an entry. */
export function isoTime(ms: number): string {
  return new Date(ms).toISOString().replace('.000Z', 'Z');
}
