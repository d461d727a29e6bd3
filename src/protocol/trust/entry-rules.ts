/**
 * The rules for an entry itself and for how it follows earlier entries, whatever its signatures say. This is
 * the part of the witness's admission policy (docs/spec/transparency.md) that needs no network. The witness
 * refuses entries by it, the operator checks them before submitting, and audits of the log repeat it. Each
 * rule returns the fault, or undefined.
 */
import { type Id, NO_ID } from '../base/bytes.ts';
import type { Evidence } from '../base/errors.ts';
import { type EntryFleet, type FleetEntry, nodeText } from '../fleet/entry.ts';
import { isAbsent, successionOf, tokensOf } from '../fleet/tokens.ts';
import { hash } from '../statements/signed.ts';
import { isReplacedUnlogged } from './signed-entry.ts';

export interface Violation {
  /** A plain sentence. */
  readonly words: string;
  readonly evidence: Evidence;
}
export type RuleResult = Violation | undefined;

const violation = (words: string, evidence: Evidence): Violation => ({ words, evidence });

const DAY_MS = 24 * 60 * 60 * 1000;
/** Keys that nobody renews must expire. This allows a ceremony each year, with a month to spare. */
const VALIDITY_DAYS_MAX = 400;

/**
 * `sequence`: must be exactly one more.
 * @param previous undefined for the first entry of a log
 */
export function checkSequence(entry: FleetEntry, previous: FleetEntry | undefined): RuleResult {
  const expected = (previous?.sequence ?? 0) + 1;
  if (entry.sequence === expected) return undefined;
  return violation('the sequence number does not follow that of the previous entry', {
    got: entry.sequence,
    expected,
  });
}

/**
 * `previous`: must be the digest of the previous entry. Otherwise the log could drop entries between two that
 * a client sees.
 */
export function checkPrevious(entry: FleetEntry, previous: FleetEntry | undefined): RuleResult {
  const expected = previous?.digest ?? NO_ID;
  if (entry.previous === expected) return undefined;
  return violation('the entry does not name the digest of the entry before', {
    got: entry.previous,
    expected,
  });
}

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
 * `keys`: each identity and sealing key occurs in only one place, over all entries ever admitted. (Attack: a
 * sealing key that was declared destroyed comes back in another fleet, and old shares open there.)
 */
export function checkKeys(entry: FleetEntry, admitted: readonly FleetEntry[]): RuleResult {
  const uses = new Map<Id, string>();
  for (const { fleets } of [...admitted, entry]) {
    for (const [key, use] of fleets.flatMap(keyUses)) {
      const before = uses.get(key);
      if (before !== undefined && before !== use)
        return violation('the same key is listed twice', { one: before, other: use });
      uses.set(key, use);
    }
  }
  return undefined;
}

function keyUses(fleet: EntryFleet): [Id, string][] {
  return fleet.nodes.flatMap((node) =>
    tokensOf(fleet, node).flatMap(({ identityKey, sealingKey }, i): [Id, string][] => {
      const owner = `${i === 0 ? '' : `token ${i} of `}node ${node.id}, fleet ${fleet.fleet.id}`;
      return [
        [hash(identityKey), `identity key of ${owner}`],
        [hash(sealingKey), `sealing key of ${owner}`],
      ];
    }),
  );
}

/**
 * `continuity`: no fleet is missing unless it is retired. A retired fleet stays retired, even if entries in
 * between left it out. A fleet's quorum and keys cannot change, because its id is their hash
 * (src/protocol/fleet/entry.ts computes it).
 * @param admitted all earlier entries, in order
 */
export function checkContinuity(entry: FleetEntry, admitted: readonly FleetEntry[]): RuleResult {
  const now = new Map(entry.fleets.map((one) => [one.fleet.id, one.state]));
  for (const { fleet, state } of admitted.at(-1)?.fleets ?? []) {
    // Attack: somebody drops the fleet that holds people's records, and their clients believe that it never
    // existed.
    if (state !== 'retired' && !now.has(fleet.id))
      return violation('a fleet that is not retired is missing', { fleet: fleet.id, state });
  }
  for (const { fleets, sequence } of admitted) {
    for (const { fleet, state } of fleets) {
      const after = now.get(fleet.id);
      if (state === 'retired' && after !== undefined && after !== 'retired')
        return violation('a retired fleet came back', { fleet: fleet.id, retiredIn: sequence, state: after });
    }
  }
  return undefined;
}

/**
 * `nodes`, within one entry: at least a quorum of an active fleet's nodes signs now. (Attack: somebody with
 * the release keys and old signatures of the nodes publishes a fleet that is gone or compromised, and people
 * register there.) In a retiring fleet any number may be absent, because nobody registers there, and people
 * who recover have its keys from their backups.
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

/**
 * `nodes`, compared with earlier entries: an absent node is described exactly as in the previous entry, and
 * the entry that it signed last is in the log. So an entry says nothing about a node that the node did not
 * sign once. (Attack: somebody changes the token or the operator of a node that can no longer object.)
 * @param admitted all earlier entries, in order
 */
export function checkAbsent(entry: FleetEntry, admitted: readonly FleetEntry[]): RuleResult {
  const before = admitted.at(-1);
  for (const listed of entry.fleets) {
    const { fleet, absent = [] } = listed;
    const isNew = !admitted.some(({ fleets }) => fleets.some((one) => one.fleet.id === fleet.id));
    for (const { node, signed } of absent) {
      const isUnlogged = isReplacedUnlogged(listed, { id: node });
      // Its successor signs the first description.
      if (isUnlogged && isNew && !isAbsent(listed, { id: node })) continue;
      if (before === undefined || nodeText(before, node) !== nodeText(entry, node))
        return violation('the entry describes an absent node differently than the entry before', {
          fleet: fleet.id,
          node,
        });
      if (!isUnlogged && !admitted.some(({ digest }) => digest === signed))
        return violation('the entry that an absent node signed last is not in the log', {
          fleet: fleet.id,
          node,
          signed,
        });
    }
  }
  return undefined;
}

/**
 * `nodes`: the list of a node's tokens only grows, and only while the node signs. (Attack: somebody drops an
 * old token that was never destroyed, or puts it in force again.)
 */
export function checkSuccessions(entry: FleetEntry, previous: FleetEntry | undefined): RuleResult {
  for (const fleet of entry.fleets) {
    const before = previous?.fleets.find((one) => one.fleet.id === fleet.fleet.id) ?? {};
    for (const node of fleet.nodes) {
      const [had = [], has = []] = [before, fleet].map((one) => successionOf(one, node)?.tokens);
      const kept = isAbsent(fleet, node) ? has : has.slice(0, had.length);
      if (JSON.stringify(kept) !== JSON.stringify(had))
        return violation('the entry changes or drops tokens of a node, or adds some to an absent one', {
          fleet: fleet.fleet.id,
          node: node.id,
        });
    }
  }
  return undefined;
}

/**
 * `nodes`: a readmission begins in this entry, or continues exactly as in the previous one. (Attack: an
 * operator repeats an old readmission with other nodes, and its cost in guesses counts only once.)
 */
export function checkReadmitted(entry: FleetEntry, previous: FleetEntry | undefined): RuleResult {
  for (const { fleet, readmitted } of entry.fleets) {
    if (readmitted === undefined || readmitted.entry === entry.sequence) continue;
    const before = previous?.fleets.find((one) => one.fleet.id === fleet.id)?.readmitted;
    if (before === undefined || JSON.stringify(before) !== JSON.stringify(readmitted))
      return violation('the entry continues a readmission that the previous entry does not state', {
        fleet: fleet.id,
        began: readmitted.entry,
      });
  }
  return undefined;
}

/** Formats a time as in an entry. */
export function isoTime(ms: number): string {
  return new Date(ms).toISOString().replace('.000Z', 'Z');
}
