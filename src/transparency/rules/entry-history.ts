/**
 * The rules by which an entry must follow the earlier entries of its log (docs/spec/transparency.md). The witness
 * refuses entries by these rules, and audits of the log repeat them. Each check returns the fault, or undefined.
 * Its comment begins with the rule's name in the admission policy.
 */

import type { Restored } from '#protocol/attestation';
import { type Id, NO_ID } from '#protocol/base';
import { type EntryFleet, type EntryNode, type FleetEntry, nodeText } from '#protocol/fleet';
import { isAbsent, replacementsOf, successionOf, tokensOf, withdrawnOf } from '#protocol/spares';
import { hash } from '#protocol/statements';
import { isReplacedUnlogged, type RuleResult, violation } from '#protocol/trust';

/**
 * `sequence`: must be one more than in the previous entry.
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
    [
      ...tokensOf(fleet, node).entries(),
      ...withdrawnOf(fleet, node).map((spare) => [spare.spareIncarnation, spare] as const),
    ].flatMap(([i, { identityKey, sealingKey }]): [Id, string][] => {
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
  const now = new Map(entry.fleets.map((fleet) => [fleet.fleet.id, fleet.state]));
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
 * `nodes`, compared with earlier entries: an absent node is described exactly as in the previous entry, and the
 * entry that it signed last is in the log. So an entry says nothing about a node that the node has never signed.
 * (Attack: somebody changes the token or the operator of a node that can no longer refuse to sign.)
 * @param admitted all earlier entries, in order
 */
export function checkAbsent(entry: FleetEntry, admitted: readonly FleetEntry[]): RuleResult {
  const before = admitted.at(-1);
  for (const listed of entry.fleets) {
    const { fleet, absent = [] } = listed;
    const isNew = !admitted.some(({ fleets }) => fleets.some((candidate) => candidate.fleet.id === fleet.id));
    for (const { node, signed } of absent) {
      const isUnlogged = isReplacedUnlogged(listed, { id: node });
      // Allow a node of a new fleet whose first token never signed an entry, if its successor signs this one.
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
 * old token that was never destroyed, or activates it again.)
 */
export function checkSuccessions(entry: FleetEntry, previous: FleetEntry | undefined): RuleResult {
  for (const fleet of entry.fleets) {
    const before = previous?.fleets.find((candidate) => candidate.fleet.id === fleet.fleet.id) ?? {};
    for (const node of fleet.nodes) {
      const had = tokensToKeep(before, fleet, node);
      const has = successionOf(fleet, node)?.tokens ?? [];
      const kept = isAbsent(fleet, node) ? has : has.slice(0, had.length);
      const takeovers = replacementsOf(fleet, node) - replacementsOf(before, node);
      if (
        JSON.stringify(kept) !== JSON.stringify(had) ||
        !keepsWithdrawals(before, fleet, node) ||
        takeovers < 0 ||
        (takeovers > 0 && isAbsent(fleet, node))
      )
        return violation('the entry changes or drops tokens of a node, or adds some to an absent one', {
          fleet: fleet.fleet.id,
          node: node.id,
        });
    }
  }
  return undefined;
}

type Successions = Pick<EntryFleet, 'successions'>;

const isSame = (a: unknown, b: unknown): boolean => JSON.stringify(a) === JSON.stringify(b);

/**
 * Returns the tokens of the previous entry that this entry must still list. Only the spare may leave the
 * list, and only by moving to `withdrawn`.
 */
function tokensToKeep(before: Successions, fleet: EntryFleet, node: EntryNode): readonly object[] {
  const had = successionOf(before, node)?.tokens ?? [];
  const spare = had[replacementsOf(before, node)];
  if (spare === undefined || isAbsent(fleet, node)) return had;
  const { identityKey, sealingKey, token } = spare;
  const moved = { spareIncarnation: had.length, identityKey, sealingKey, token };
  const isReplaced =
    tokensOf(fleet, node).length > had.length &&
    withdrawnOf(fleet, node).some((spare) => isSame(spare, moved));
  return isReplaced ? had.slice(0, -1) : had;
}

function keepsWithdrawals(before: Successions, fleet: EntryFleet, node: EntryNode): boolean {
  return (['withdrawn', 'replaceable'] as const).every((list) => {
    const [had = [], has = []] = [before, fleet].map((listed) => successionOf(listed, node)?.[list]);
    return isSame(has.slice(0, had.length), had);
  });
}

/**
 * `nodes`: a readmission begins in this entry, or continues exactly as in the previous one. (Attack: an
 * operator repeats an old readmission with other nodes, and its cost in guesses counts only once.)
 */
export function checkReadmitted(entry: FleetEntry, previous: FleetEntry | undefined): RuleResult {
  for (const { fleet, readmitted } of entry.fleets) {
    if (readmitted === undefined || readmitted.entry === entry.sequence) continue;
    const before = previous?.fleets.find((candidate) => candidate.fleet.id === fleet.id)?.readmitted;
    if (before === undefined || JSON.stringify(before) !== JSON.stringify(readmitted))
      return violation('the entry continues a readmission that the previous entry does not state', {
        fleet: fleet.id,
        began: readmitted.entry,
      });
  }
  return undefined;
}

export function isSameRestore(
  { snapshot, tokens }: Omit<Restored, 'entry'>,
  other: Restored | undefined,
): boolean {
  return snapshot === other?.snapshot && JSON.stringify(tokens) === JSON.stringify(other.tokens);
}

/**
 * `nodes`: a restore continues as in the previous entry, or a new one begins, for active tokens that this entry
 * readmits. (Attacks: using one approval twice; dropping the restore, and with it the waiting time that it imposes
 * on restored owner keys.)
 */
export function checkRestored(entry: FleetEntry, previous: FleetEntry | undefined): RuleResult {
  for (const listed of entry.fleets) {
    const { fleet, state, restored, readmitted } = listed;
    const before = previous?.fleets.find((candidate) => candidate.fleet.id === fleet.id)?.restored;
    if (state === 'retired' || JSON.stringify(restored) === JSON.stringify(before)) continue;
    if (restored?.entry !== entry.sequence || isSameRestore(restored, before))
      return violation('the entry drops, changes or repeats a restore', { fleet: fleet.id });
    const nodes = readmitted?.entry === entry.sequence ? readmitted.nodes : [];
    if (
      !restored.tokens.every(
        ({ node, incarnation }) =>
          nodes.includes(node) && replacementsOf(listed, { id: node }) === incarnation,
      )
    )
      return violation('a restore names a token that is not active, or not readmitted with it', {
        fleet: fleet.id,
      });
  }
  return undefined;
}
