/**
 * Lets a token in TPM custody withdraw its spare, for a replacement that has waited in the log
 * (docs/spec/spares.md). Pure.
 */
import { concatBytes, equalBytes, toBase64url } from '#protocol/base';
import { verifyP256, WITHDRAWALS_MAX } from '#protocol/statements';
import { verifyWithdrawal, type WithdrawalVotes } from '#protocol/votes';
import { refuseUnless } from './refusals.ts';
import { type CustodyState, spareOf } from './state.ts';
import type { TokenLineage } from './succession.ts';

/** Encodes a spare's keys as `CustodyState.spare` does. */
const nameOf = ({ identityKey, sealingKey }: ReturnType<typeof spareOf>): string =>
  toBase64url(concatBytes(identityKey, sealingKey));

/**
 * Checks that the spare may be replaced.
 * @param replaces the sealing key of the spare to withdraw
 * @param replacement the new spare's keys, encoded like `CustodyState.spare`
 */
export function requireReplaceable(state: CustodyState, replaces: string, replacement: string): void {
  const { spare, withdrawn = [], isStopped } = state;
  refuseUnless(!isStopped, 'stopped');
  refuseUnless(spare !== undefined && toBase64url(spareOf(state).sealingKey) === replaces, 'otherSpare');
  refuseUnless(withdrawn.length < WITHDRAWALS_MAX, 'withdrawalsUsed');
  refuseUnless(!withdrawn.includes(replacement), 'withdrawnSpare');
}

/**
 * Checks that the last token of the lineage is this token's spare, and that a replacement has passed the gate.
 * @returns the replacement's identity key
 */
export function replacementFor(state: CustodyState, { own, incarnations }: TokenLineage): Uint8Array {
  const [spare, later] = incarnations.slice(own.incarnation + 1);
  refuseUnless(!state.isStopped, 'stopped');
  refuseUnless(spare !== undefined && nameOf(spare) === state.spare && later === undefined, 'otherSpare');
  refuseUnless(state.replacement !== undefined, 'noReplacement');
  return spareOf({ spare: state.replacement }).identityKey;
}

/** Verifies the nodes' votes for the withdrawal, and makes the replacement the token's spare. Repeating it changes nothing. */
export function afterWithdrawal(
  state: CustodyState,
  lineage: TokenLineage,
  votes: WithdrawalVotes,
): Partial<CustodyState> {
  const { withdrawn = [] } = state;
  const withdrawal = verifyWithdrawal(lineage.fleet, votes, verifyP256);
  const name = nameOf(withdrawal);
  if (withdrawn.includes(name)) return {};
  refuseUnless(withdrawal.site === lineage.node && name === state.spare, 'otherSpare');
  refuseUnless(equalBytes(withdrawal.replacement, replacementFor(state, lineage)), 'noReplacement');
  return { spare: state.replacement, replacement: undefined, withdrawn: [...withdrawn, name] };
}

/**
 * Refuses a lineage that contains a withdrawn spare, whose link still verifies. Otherwise the operator could show
 * an old succession file and a takeover by that spare, and the active token would destroy its keys.
 */
export function requireNoneWithdrawn({ withdrawn = [] }: CustodyState, { incarnations }: TokenLineage): void {
  refuseUnless(
    !incarnations.some((incarnation) => withdrawn.includes(nameOf(incarnation))),
    'withdrawnSpare',
  );
}
