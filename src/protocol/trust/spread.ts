/**
 * How the nodes of a fleet are spread over regions and organisations, and what a root demands of that
 * (docs/spec/transparency.md, "Spread"). All names are the operator's own claims.
 */
import type { EntryFleet } from '../fleet/entry.ts';
import { custodiesOf } from './custody.ts';
import type { RuleResult } from './entry-rules.ts';

/**
 * The rules that no region, and optionally no operator, has t or more nodes of a fleet. With `regions`, one
 * organisation may run all of them.
 */
export const SPREADS = ['regions-and-operators', 'regions'] as const;
export type Spread = (typeof SPREADS)[number];

export interface Site {
  readonly region: string;
  readonly operator: string;
}

/** @returns the first group of t or more names that have the same key; else none */
function crowded(names: readonly string[], threshold: number, keyOf: (name: string) => string): string[] {
  const groups = names.map((name) => names.filter((other) => keyOf(other) === keyOf(name)));
  return groups.find(({ length }) => length >= threshold) ?? [];
}

/** Drops case, accents, spaces and punctuation: "Zürich" and "zurich " are one place. */
const withoutSpelling = (name: string): string =>
  name
    .normalize('NFKD')
    .toLowerCase()
    .replace(/[^\p{L}\p{N}]/gu, '') || name;

/**
 * The rule `spread`: finds a region or an operator with t or more nodes, because whoever controls t nodes can
 * open keys.
 */
export function spreadViolation(
  sites: readonly Site[],
  threshold: number,
  spread: Spread,
  keyOf = withoutSpelling,
): RuleResult {
  for (const what of spread === 'regions' ? (['region'] as const) : (['region', 'operator'] as const)) {
    const names = sites.map((site) => site[what]);
    const [name, ...more] = crowded(names, threshold, keyOf);
    if (name !== undefined)
      return {
        message: `one ${what} has enough nodes of the fleet to reach the threshold`,
        evidence: { [what]: name, nodes: 1 + more.length, threshold },
      };
  }
  return undefined;
}

/**
 * Checks the spread of a published fleet. It compares regions and operators by exact spelling, because the
 * names of a signed fleet are permanent, and a fleet that a log admitted must stay valid.
 */
export const checkSpread = (listed: EntryFleet, spread: Spread): RuleResult =>
  spreadViolation(listed.nodes, listed.fleet.threshold, spread, (name) => name) ??
  providerViolation(
    listed.nodes.map((node) => custodiesOf(listed, node).map((custody) => custody?.provider)),
    listed.fleet.threshold,
  );

/**
 * Finds a provider that runs the virtual TPMs of t or more sites. Whoever runs a virtual TPM controls it.
 * @param sites for each site, the providers of its token and its spares
 */
export function providerViolation(sites: readonly (string | undefined)[][], threshold: number): RuleResult {
  const names = sites.flatMap((site) => [
    ...new Set(site.flatMap((name) => (name ? withoutSpelling(name) : []))),
  ]);
  const [provider] = crowded(names, threshold, (name) => name);
  if (provider === undefined) return undefined;
  return {
    message: 'one provider runs the TPMs of enough nodes to reach the threshold',
    evidence: { provider },
  };
}

/** Drops numbers, punctuation and a last single letter: "Acme 1", "ACME-2" and "Acme C" are all "acme". */
const stemOf = (name: string): string =>
  name
    .toLowerCase()
    .replace(/[\s_-]\p{L}$/u, '')
    .replace(/\P{L}/gu, '') || name;

/**
 * Finds t or more nodes that seem to be run by one organisation. It is a heuristic, so it decides nothing.
 * @returns their operators, one for each node; none if there are no such nodes
 */
export function sharedOrganisation(sites: readonly Site[], threshold: number): readonly string[] {
  const operators = sites.map(({ operator }) => operator);
  return crowded(operators, threshold, stemOf);
}

/** Describes how the nodes are actually spread, whatever the root requires. */
export function describeSpread(sites: readonly Site[], threshold: number): string {
  const count = (what: keyof Site): number => new Set(sites.map((site) => site[what])).size;
  const shared = sharedOrganisation(sites, threshold);
  const names = [...new Set(shared)];
  const where = `By the operator's own claims, ${sites.length} nodes are in ${count('region')} regions`;
  const most = `${shared.length} of them, and ${threshold} are enough to open keys`;
  if (names.length === 0) return `${where} and run by ${count('operator')} organisations.`;
  return names.length === 1
    ? `${where}. One organisation, ${names[0]}, runs ${most}.`
    : `${where}. ${names.join(', ')} read like one organisation. It runs ${most}.`;
}
