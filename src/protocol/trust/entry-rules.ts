/**
 * The result of a rule for entries, and the rule that clients share with the witness's admission policy
 * (docs/spec/transparency.md). The rules that need the earlier entries are in src/transparency/rules.
 */
import type { Evidence } from '../base/errors.ts';
import type { EntryFleet } from '../fleet/entry.ts';
import { isAbsent } from '../fleet/tokens.ts';

export interface Violation {
  /** A plain sentence. */
  readonly message: string;
  readonly evidence: Evidence;
}
export type RuleResult = Violation | undefined;

export const violation = (message: string, evidence: Evidence): Violation => ({ message, evidence });

/**
 * The rule `nodes` for a single entry: at least a quorum of an active fleet's nodes must sign this entry.
 * (Attack: somebody with the entry-signing keys and old signatures of the nodes publishes a fleet that is
 * gone or compromised, and people register there.) In a retiring fleet any number may be absent, because
 * nobody registers there, and people who recover have its keys from their backups.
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
