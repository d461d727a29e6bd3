/**
 * Warns of names in an entry that a reader may take for others. (Attacks: the namespace `examp1e.org`; one
 * operator under two spellings, which the check `spread` counts as two.) These are heuristics, so they never
 * change the outcome. bundle.ts calls it.
 */
import type { FleetEntry } from '#protocol/fleet';
import { signingFleets } from '#protocol/trust';
import { type Finding, finding } from './report.ts';

/**
 * Namespaces are ASCII. These still mislead: spaces, `host@host`, punycode, and 0, 1, I or | in place of a
 * letter.
 */
const MISLEADING = /[ @|]|xn--|[a-z][01]+[a-z]|[a-z]I/;
/** A Latin letter beside one of the scripts that have letters of the same shapes. */
const MIXED = /\p{sc=Latin}[\p{sc=Cyrillic}\p{sc=Greek}]|[\p{sc=Cyrillic}\p{sc=Greek}]\p{sc=Latin}/u;

/** Reduces a name to a form in which look-alike spellings are equal. */
function skeletonOf(name: string): string {
  const letters = name
    .normalize('NFKD')
    .toLowerCase()
    .replace(/[^\p{L}\p{N}]|\p{Default_Ignorable_Code_Point}/gu, '');
  return letters.replaceAll('0', 'o').replace(/[1i]/g, 'l').replaceAll('rn', 'm');
}

function confusable(names: readonly string[]): readonly string[] {
  return names.filter(
    (name) =>
      MIXED.test(name) || names.some((other) => other !== name && skeletonOf(other) === skeletonOf(name)),
  );
}

/** @returns a finding, or none if no name is suspicious */
export function auditNames(entry: FleetEntry): readonly Finding[] {
  const groups = signingFleets(entry).flatMap(({ nodes }) => [
    nodes.map(({ operator }) => operator),
    nodes.map(({ region }) => region),
  ]);
  const names = new Set([
    ...(MISLEADING.test(entry.namespace) ? [entry.namespace] : []),
    ...groups.flatMap(confusable),
  ]);
  if (names.size === 0) return [];
  const message = 'Some names are easy to mistake for others. Read them letter by letter.';
  return [
    finding('names', 'noted', message, { names: [...names].map((name) => JSON.stringify(name)).join(', ') }),
  ];
}
