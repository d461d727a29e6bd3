/**
 * Verifies a registration's signatures on other threads before the member learns it. They are a third of a
 * healing core's work. This only fills a cache: the protocol machine still verifies them, and finds the
 * results there.
 */
import type { Id } from '#protocol/base';
import { nodeOf } from '#protocol/fleet';
import type { Proof } from '#protocol/member';
import { decodeMessage, type Signed } from '#protocol/statements';
import { copiesIn, registrationOf } from '#protocol/votes';
import type { MemberDependencies } from './dependencies.ts';

/** @throws `malformed`, and the errors of `registrationOf` */
export async function verifyAhead(
  { fleet, verify: { ahead } }: Pick<MemberDependencies, 'fleet' | 'verify'>,
  { activeRegistration, copies = [] }: Proof,
): Promise<void> {
  if (ahead === undefined || activeRegistration === undefined) return;
  const { unlockKey } = registrationOf(activeRegistration, fleet).core;
  // Skip successors, because a successor's key is known only after its chain has been verified.
  const keyOf = (node: Id, { chain }: Signed) => (chain ? undefined : nodeOf(fleet, node)?.identityKey);
  const votes = activeRegistration.votes.map((signed) => {
    const { signer } = decodeMessage('node/register-vote', signed.bytes);
    return { signed, key: keyOf(signer, signed) };
  });
  const copied = copies.map((signed) => {
    const [copy] = copiesIn([signed]);
    return { signed, key: copy?.byMember ? keyOf(copy.node, signed) : unlockKey };
  });
  const checks = [{ signed: activeRegistration.activation, key: unlockKey }, ...votes, ...copied];
  await Promise.all(checks.map(({ signed, key }) => key && ahead(key, signed.bytes, signed.signature)));
}
