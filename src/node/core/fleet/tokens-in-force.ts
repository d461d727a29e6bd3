/** Which token each site has now, as far as this member knows. */
import type { Id } from '#protocol/base';
import type { Restored } from '#protocol/fleet';
import { incarnationOf, knownInForce } from '#protocol/statements';
import type { SiteToken } from '#protocol/votes';
import type { MemberParts } from '../member/dependencies.ts';

export function incarnationAt(parts: MemberParts, restored: Restored | undefined, site: Id): number {
  if (site === parts.self) return incarnationOf(parts);
  const named = restored?.tokens.find(({ node }) => node === site);
  return Math.max(knownInForce(parts.fleet, site), named?.incarnation ?? 0);
}

/** Leaves out the other sites that the entry states as absent. */
export function presentTokens(parts: MemberParts, restored: Restored | undefined): readonly SiteToken[] {
  return parts.fleet.nodes
    .filter(({ id }) => id === parts.self || !parts.isAbsent?.(id))
    .map(({ id }) => ({ node: id, incarnation: incarnationAt(parts, restored, id) }));
}
