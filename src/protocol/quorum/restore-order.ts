/** Tells from the votes for a registration which tokens were active when it was made (docs/spec/restore.md). */
import type { Id } from '../base/bytes.ts';
import { incarnationOf } from '../statements/chain.ts';
import { decodeMessage } from '../statements/message.ts';
import type { ProvenRegistration } from './record.ts';

export interface SiteToken {
  readonly node: Id;
  readonly incarnation: number;
}

export type Certificate = Pick<ProvenRegistration, 'votes'>;
type VoteType = 'node/register-vote' | 'node/attempt-vote';

export function votersOf(
  { votes }: Certificate,
  type: VoteType = 'node/register-vote',
): readonly SiteToken[] {
  return votes.map((vote) => ({
    node: decodeMessage(type, vote.bytes).signer,
    incarnation: incarnationOf(vote),
  }));
}

/**
 * Tells whether a certificate got its votes before or after a restore. That is unknown if no restored site
 * voted for it.
 */
export function sideOfRestore(
  { tokens }: { readonly tokens: readonly SiteToken[] },
  certificate: Certificate,
  type?: VoteType,
): 'before' | 'after' | 'unknown' {
  const areLater = votersOf(certificate, type).flatMap((voter) => {
    const token = tokens.find(({ node }) => node === voter.node);
    return token ? [voter.incarnation >= token.incarnation] : [];
  });
  if (areLater.length === 0) return 'unknown';
  return areLater.includes(true) ? 'after' : 'before';
}

/** Tells whether some site voted for `certificate` with a later token than it used for `other`. */
export function isByLaterTokens(certificate: Certificate, other: Certificate, type?: VoteType): boolean {
  const others = votersOf(other, type);
  return votersOf(certificate, type).some((voter) =>
    others.some(({ node, incarnation }) => node === voter.node && incarnation < voter.incarnation),
  );
}
