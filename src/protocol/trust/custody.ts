/** The conditions under which a fleet counts as being in TPM custody (docs/spec/transparency.md, "Custody"). */
import type { Id } from '../base/bytes.ts';
import { custodyOf, type EntryFleet, type EntryNode } from '../fleet/entry.ts';
import { successionOf, tokensOf, withdrawnOf } from '../fleet/tokens.ts';
import type { RuleResult } from './entry-rules.ts';

/** The default waiting time of a new image, and the minimum where TPM custody is required. */
export const WAIT_SECONDS = 7 * 86_400;

/** The custody of each token of a node that is not destroyed; undefined where people have the PIN. */
export function custodiesOf(fleet: EntryFleet, node: EntryNode) {
  const destroyed = successionOf(fleet, node)?.destroyed ?? [];
  return tokensOf(fleet, node)
    .filter((_, i) => !destroyed.some(({ incarnation }) => incarnation === i))
    .concat(withdrawnOf(fleet, node))
    .map((token) => custodyOf(fleet, token));
}

/** Finds a node for which the entry lists custodians, residual access, or a wait of less than a week. */
export function checkTpmCustody(fleet: EntryFleet): RuleResult {
  const open = fleet.nodes.find((node) =>
    custodiesOf(fleet, node).some(
      (custody) => !custody || custody.waysBack.length > 0 || custody.waitSeconds < WAIT_SECONDS,
    ),
  );
  return open && { message: 'people can open a token of the fleet', evidence: { node: open.name } };
}

/**
 * Checks that a fleet which takes registrations is in TPM custody, if the root or the client requires that.
 * Anybody can claim custody in an entry, so a root that requires it names the fleets. (Attack: the operator
 * publishes a new fleet with false hosts, and retires the old one.)
 * @param isDemanded whether the client requires TPM custody, whatever the root says
 */
export function checkCustody(
  fleet: EntryFleet,
  { custody }: { readonly custody?: readonly Id[] | undefined },
  isDemanded = false,
): RuleResult {
  if (custody === undefined && !isDemanded) return undefined;
  if (custody?.includes(fleet.fleet.id)) return checkTpmCustody(fleet);
  return {
    message: 'the root does not name this fleet as one in TPM custody',
    evidence: { fleet: fleet.fleet.id },
  };
}

/**
 * Limits how often a host lets its token resume voting after it may have forgotten votes: at most `times` times in
 * `days` days of uptime.
 */
export const ALLOWANCES = {
  'unclean starts': { times: 6, days: 30 },
  /** Unclean starts without a resynchronisation. */
  'unverified starts': { times: 2, days: 30 },
  /** One more unclean or unverified start, if the witness approves it. */
  'extra starts': { times: 1, days: 30 },
  'counter resets': { times: 1, days: 180 },
} as const;
