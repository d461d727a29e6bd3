/**
 * The rules for changes that must wait in the log: which ones an entry may list as waiting, and that none takes
 * effect without the wait (docs/spec/custody.md).
 */

import type { CustodyPolicy, SpareChange } from '#protocol/attestation';
import {
  changeId,
  changeIdsIn,
  changesOf,
  firmwareId,
  IMAGE_SOURCES,
  imageEvidence,
  isNextPolicy,
  policyDigest,
  withSuccessor,
} from '#protocol/attestation';
import { type Id, toBase64url } from '#protocol/base';
import { custodyOf, type EntryFleet, type FleetEntry } from '#protocol/fleet';
import { hasWitness, rootKeyId, standbyWitnessOf } from '#protocol/publishing';
import {
  namedTokensOf,
  possibleWithdrawalsOf,
  replacementsOf,
  successionOf,
  tokensOf,
} from '#protocol/spares';
import { tryVerify, WITHDRAWALS_MAX } from '#protocol/statements';
import { type Root, type RuleResult, violation } from '#protocol/trust';

/**
 * Returns the ids of all changes that a person at the witness must have approved: the waiting changes, and a
 * restore that begins with this entry.
 */
export function approvalIdsIn(entry: FleetEntry): Id[] {
  const restores = entry.fleets.flatMap(({ fleet, restored: begun }) =>
    begun?.entry === entry.sequence
      ? changeId(fleet.id, { kind: 'restore', snapshot: begun.snapshot, tokens: begun.tokens })
      : [],
  );
  return [...changeIdsIn(entry), ...restores];
}

/** Checks that the public can judge each change that a fleet lists. @param admitted the earlier entries */
export function checkChanges(fleet: EntryFleet, admitted: readonly FleetEntry[] = []): RuleResult {
  for (const change of changesOf(fleet)) {
    const why = whyNotListable(fleet, change, admitted);
    if (why !== undefined) return violation(why, { change: changeId(fleet.fleet.id, change) });
  }
  return undefined;
}

function whyNotListable(
  fleet: EntryFleet,
  change: ReturnType<typeof changesOf>[number],
  admitted: readonly FleetEntry[],
): string | undefined {
  if (fleet.state === 'retired') return 'a change waits in a retired fleet';
  if (change.kind === 'image') {
    if (!fleet.measurements.some(({ digest }) => digest === change.image))
      return 'a waiting image is not among the measurements of its fleet';
    const missing = IMAGE_SOURCES.find(
      (file) => !fleet.evidence.some(({ about }) => about === imageEvidence(change.image, file)),
    );
    return (
      missing && `nobody can rebuild a waiting image: the evidence lacks its ${missing} (logged.imagesUrl)`
    );
  }
  if (change.kind === 'policy')
    return fleet.policy && isNextPolicy(fleet.policy, change.policy)
      ? undefined
      : 'a waiting policy does not follow the active one';
  if (change.kind === 'firmware')
    return fleet.custody?.some(({ sealingKey }) => toBase64url(sealingKey) === change.sealingKey)
      ? undefined
      : 'a firmware waits for a token that no TPM of the fleet has';
  return whyNoSpare(fleet, change, admitted);
}

function whyNoSpare(
  fleet: EntryFleet,
  change: SpareChange,
  admitted: readonly FleetEntry[],
): string | undefined {
  // Find the site whose active token certifies the new spare. (Attack: a spare that is switched off, and so
  // gives no quotes, certifies a spare of its own that no entry names.)
  const site = fleet.nodes.find((node) => {
    const [active, spare] = tokensOf(fleet, node).slice(replacementsOf(fleet, node));
    const present = spare && toBase64url(spare.sealingKey);
    return active && toBase64url(active.identityKey) === change.certifier && present === change.replaces;
  });
  if (site === undefined) return 'a spare waits for a token that is not active, or has one';
  // A spare that is to be replaced must be in `replaceable`, because the bound on guesses counts that list.
  const replaceable = successionOf(fleet, site)?.replaceable?.map(toBase64url) ?? [];
  if (change.replaces !== undefined && !replaceable.includes(change.replaces))
    return 'a replacement waits for a spare that the entry does not list as replaceable';
  if (change.replaces !== undefined && possibleWithdrawalsOf(fleet, site) > WITHDRAWALS_MAX)
    return `a site can withdraw ${WITHDRAWALS_MAX} spares`;
  // Refuse a spare with a listed key or another site's TPM: one host with the shares of two sites could be a
  // quorum.
  const isListed = namedTokensOf(fleet).some(
    (token) =>
      toBase64url(token.sealingKey) === change.sealingKey ||
      (token.id !== site.id && custodyOf(fleet, token)?.host.endorsement === change.endorsement),
  );
  // Check earlier proposals too: a site may have certified a proposed spare without any entry saying so.
  const earlier = admitted.flatMap(({ fleets }) =>
    fleets.filter((other) => other.fleet.id === fleet.fleet.id),
  );
  const ownTokens = tokensOf(fleet, site).map(({ identityKey }) => toBase64url(identityKey));
  const isProposed = [fleet, ...earlier]
    .flatMap(changesOf)
    .some(
      (other) =>
        other.kind === 'spare' &&
        !ownTokens.includes(other.certifier) &&
        (other.sealingKey === change.sealingKey || other.endorsement === change.endorsement),
    );
  return isListed || isProposed
    ? "a waiting spare has another token's keys, or another site's TPM"
    : undefined;
}

/** Whether the policy names the root's log, and only cosigners, a witness and a standby that the root names. */
export function isPolicyOf(root: Root, { origin, cosigners, standby, successors }: CustodyPolicy): boolean {
  const named = standby && tryVerify(() => standbyWitnessOf(root));
  const successor = successors?.at(-1);
  return (
    origin === root.log.name &&
    cosigners.every((cosigner) => root.cosigners.some(({ text }) => text === cosigner)) &&
    standby === (named && rootKeyId(named)) &&
    (successor === undefined || hasWitness(root, successor))
  );
}

/**
 * Checks that a fleet's policy is that of the previous entry, one that was listed there as waiting, or one of these
 * after a standby's takeover. A first policy for tokens that were already in TPM custody must have `isAdopted`.
 */
export function checkPolicies(entry: FleetEntry, previous: FleetEntry | undefined): RuleResult {
  for (const { fleet, policy } of entry.fleets) {
    const before = previous?.fleets.find((candidate) => candidate.fleet.id === fleet.id);
    if (before?.policy === undefined) {
      if (before?.custody && policy?.isAdopted === false)
        return violation('the entry hides that TPMs had these tokens before they had a policy', {
          fleet: fleet.id,
        });
      continue;
    }
    const waited = changesOf(before).flatMap((change) => (change.kind === 'policy' ? change.policy : []));
    const allowed = [before.policy, ...waited].flatMap((policy) =>
      policy.standby ? [policy, withSuccessor(policy, policy.standby)] : policy,
    );
    if (!policy || !allowed.map(policyDigest).includes(policyDigest(policy)))
      return violation('the entry drops the sealed policy, or has one that did not wait', {
        fleet: fleet.id,
      });
  }
  return undefined;
}

/** The ids of the firmwares that are listed as waiting for the host of this token. */
export function firmwaresWaitingFor(fleet: EntryFleet, sealingKey: Uint8Array): Id[] {
  return changesOf(fleet).flatMap((change) =>
    change.kind === 'firmware' && change.sealingKey === toBase64url(sealingKey)
      ? firmwareId(change.firmware)
      : [],
  );
}

/** Checks that each host's firmware is that of the previous entry, or one that was listed there as waiting. */
export function checkFirmwares(entry: FleetEntry, previous: FleetEntry | undefined): RuleResult {
  for (const { fleet, custody = [] } of entry.fleets) {
    const before = previous?.fleets.find((candidate) => candidate.fleet.id === fleet.id);
    for (const held of custody) {
      const old = before && custodyOf(before, held)?.host.firmware;
      if (old && ![old, ...firmwaresWaitingFor(before, held.sealingKey)].includes(held.host.firmware))
        return violation('the entry gives a host a firmware that did not wait', { host: held.host.url });
    }
  }
  return undefined;
}
