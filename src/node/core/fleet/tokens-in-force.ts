/** Works out which token each site has now, as far as this member knows. */
import type { Id } from '#protocol/base';
import type { Restored } from '#protocol/fleet';
import { incarnationOf } from '#protocol/statements';
import type { SiteToken } from '#protocol/votes';
import type { MemberDependencies } from '../member/dependencies.ts';

export function incarnationAt(
  dependencies: MemberDependencies,
  restored: Restored | undefined,
  site: Id,
): number {
  if (site === dependencies.self) return incarnationOf(dependencies);
  const named = restored?.tokens.find(({ node }) => node === site);
  return Math.max(dependencies.fleet.successors.inForce(site), named?.incarnation ?? 0);
}

/** Returns the current token of each site, except for other sites that the entry states as absent. */
export function presentTokens(
  dependencies: MemberDependencies,
  restored: Restored | undefined,
): readonly SiteToken[] {
  return dependencies.fleet.nodes
    .filter(({ id }) => id === dependencies.self || !dependencies.isAbsent?.(id))
    .map(({ id }) => ({ node: id, incarnation: incarnationAt(dependencies, restored, id) }));
}
