/**
 * The gate: checks that a new image, firmware, spare or policy has been listed in the public log for the waiting
 * time (docs/spec/custody.md, "The gate"). The caller supplies all evidence, and the host checks it against its
 * sealed policy. Pure.
 */
import {
  type Change,
  type CustodyPolicy,
  changeId,
  changeIdsIn,
  headPrefix,
  withSuccessor,
} from '#protocol/attestation';
import { fromBase64url, type Id, toBase64url } from '#protocol/base';
import { isSignedBy, type Note, parseNote, parseVkey, type Vkey } from '#protocol/notes';
import { hasReplaced } from '#protocol/publishing';
import * as v from '#protocol/schema';
import {
  type Checkpoint,
  cosignatureTime,
  leafHash,
  parseCheckpoint,
  type TreeHead,
  verifyConsistency,
  verifyInclusion,
} from '#protocol/tlog';
import { parseSignedEntry, type Root, signingFleets } from '#protocol/trust';
import { refuseUnless } from './refusals.ts';
import { activeWitness, type FixedPolicy, fleetOf, openWitnessedRoot } from './sealed-policy.ts';

/** A Merkle proof, in base64url. */
const hashes = v.list(v.text(43), 0, 63);

export const approvalSchema = v.strictObject({
  root: v.string(),
  /** The answer of the witness's `/head`. */
  head: v.string(),
});
export type Approval = v.Output<typeof approvalSchema>;

export const waitProofSchema = v.strictObject({
  ...approvalSchema.entries,
  /** The consistency proof from the last tree head that the host accepted to the current one. */
  consistency: hashes,
  /** The last entries of the log, oldest first. */
  entries: v.list(v.strictObject({ text: v.string(), inclusion: hashes }), 1, 1024),
  checkpoints: v.list(v.strictObject({ text: v.string(), consistency: hashes }), 0, 1024),
});
export type WaitProof = v.Output<typeof waitProofSchema>;

export interface LogPosition {
  readonly size: number;
  /** The tree's hash, in base64url. */
  readonly hash: string;
  readonly rootVersion: number;
}

export interface Gate {
  readonly fixedPolicy: FixedPolicy;
  readonly policy: CustodyPolicy;
  readonly position?: LogPosition | undefined;
  readonly nonce: Id;
}

/**
 * Verifies that the change has waited in the log.
 * @returns the log position to seal @throws as `refuseUnless`; `malformed`, `not-signed`
 */
export function passGate(gate: Gate, change: Change, proof: WaitProof): LogPosition {
  const { fixedPolicy, policy, position } = gate;
  const id = changeId(fleetOf(fixedPolicy).id, change);
  const { root, head } = openApproval(gate, change, proof);
  if (position !== undefined) {
    const seen = { size: position.size, root: fromBase64url(position.hash) };
    refuseUnless(extendsTree(head, seen, proof.consistency), 'behindPosition');
  }

  const firstIndex = head.size - proof.entries.length;
  for (const [i, { text, inclusion }] of proof.entries.entries()) {
    const { entry, leaf } = parseSignedEntry(text);
    const claim = {
      ...head,
      leaf: leafHash(leaf),
      index: firstIndex + i,
      proof: inclusion.map(fromBase64url),
    };
    refuseUnless(verifyInclusion(claim), 'notInLog');
    refuseUnless(changeIdsIn({ fleets: signingFleets(entry) }).includes(id), 'notListed', { change: id });
  }

  const cosigned = proof.checkpoints.map(({ text, consistency }) => {
    const note = parseNote(text);
    const checkpoint = parseCheckpoint(note.text);
    // Cosigners sign other logs too. Without this check, operator and witness could let the change wait in another
    // log, which nobody monitors.
    refuseUnless(checkpoint.origin === policy.origin, 'otherLog');
    refuseUnless(checkpoint.size > firstIndex, 'beforeListing');
    refuseUnless(extendsTree(head, checkpoint, consistency), 'otherHistory');
    return note;
  });
  requireWaited(cosigned, root.witness, gate);
  return { size: head.size, hash: toBase64url(head.root), rootVersion: root.version };
}

/**
 * Checks that the witness approves the change now: it must have signed the log's head with this host's nonce.
 * Otherwise the operator could show the log as it was before the change was withdrawn.
 */
export function openApproval(
  { fixedPolicy, policy, position, nonce }: Gate,
  change: Change,
  approval: Approval,
): { root: Root; head: Checkpoint } {
  const root = openWitnessedRoot(approval.root, fixedPolicy, policy);
  const note = parseNote(approval.head);
  const prefix = headPrefix(nonce, changeId(fleetOf(fixedPolicy).id, change));
  refuseUnless(isSignedBy(note, root.log), 'unsignedHead');
  refuseUnless(note.text.startsWith(prefix), 'staleHead');
  refuseUnless(root.version >= (position?.rootVersion ?? 0), 'oldRoot');
  return { root, head: parseCheckpoint(note.text.slice(prefix.length)) };
}

/**
 * Checks the cosigners' statements that the witness is gone. The host trusts only the cosigners in its sealed
 * policy for this, because the operator controls its network and could make the witness look unreachable.
 * @returns the policy with the standby witness as the witness
 */
export function replaceWitness(
  fixedPolicy: FixedPolicy,
  policy: CustodyPolicy,
  statements: readonly string[],
): CustodyPolicy {
  const { origin, standby, cosigners, threshold } = policy;
  refuseUnless(standby !== undefined, 'noStandby');
  const silence = {
    origin,
    witness: activeWitness(fixedPolicy, policy),
    standby,
    seconds: fixedPolicy.waitSeconds,
  };
  const late = cosigners.map(parseVkey).filter((cosigner) => !hasReplaced(cosigner, silence, statements));
  refuseUnless(cosigners.length - late.length >= threshold, 'notReplaced', {
    waitingFor: late.map(({ name }) => name).join(', '),
  });
  return withSuccessor(policy, standby);
}

function extendsTree({ size, root }: TreeHead, old: TreeHead, proof: readonly string[]): boolean {
  return verifyConsistency({
    oldSize: old.size,
    oldRoot: old.root,
    size,
    root,
    proof: proof.map(fromBase64url),
  });
}

/** Measures the wait between timestamps from the same signer, because the operator controls the host's clock. */
function requireWaited(notes: readonly Note[], witness: Vkey, { fixedPolicy, policy }: Gate): void {
  const secondsLeft = (cosigner: Vkey): number => {
    const times = notes.flatMap((note) => cosignatureTime(note, cosigner) ?? []);
    return fixedPolicy.waitSeconds - (times.length > 0 ? Math.max(...times) - Math.min(...times) : 0);
  };
  const forWitness = secondsLeft(witness);
  refuseUnless(forWitness <= 0, 'witnessWait', { hoursLeft: Math.ceil(forWitness / 3600) });
  const late = policy.cosigners.map(parseVkey).filter((cosigner) => secondsLeft(cosigner) > 0);
  refuseUnless(policy.cosigners.length - late.length >= policy.threshold, 'cosignerWait', {
    waitingFor: late.map(({ name }) => name).join(', '),
  });
}
