/**
 * The checks of the entry and its signatures. verdict.ts calls them in order. Each throws a HoldfastError
 * whose message says what does not hold.
 */
import type { Id } from '../base/bytes.ts';
import { sentence } from '../base/text/sentence.ts';
import { activeFleet, type EntryFleet, type FleetEntry, fleetById, simulatedNodes } from '../fleet/entry.ts';
import { isAbsent } from '../fleet/tokens.ts';
import type { Verify } from '../statements/signed.ts';
import type { Algorithms } from '../tlog/cosignature-format.ts';
import { isSignedByWith } from '../tlog/note.ts';
import { failCheck, type Passed } from './check.ts';
import { checkCustody } from './custody.ts';
import { checkPresent, isoTime } from './entry-rules.ts';
import type { Root } from './root.ts';
import type { Seen } from './seen.ts';
import { isSignedByNode, parseSignedEntry, type SignedEntry, signingFleets } from './signed-entry.ts';
import { checkSpread, describeSpread } from './spread.ts';

/**
 * The purpose of the verification: to register a key, or to recover one from the fleet that a backup names. If
 * `fleet` is omitted, the client registers with the first active fleet.
 */
export type Purpose =
  { readonly kind: 'register'; readonly fleet?: Id } | { readonly kind: 'recover'; readonly fleet: Id };

export function checkEntryForm(text: string): Passed<SignedEntry> {
  const signed = parseSignedEntry(text);
  const { sequence, fleets, digest, ignored } = signed.entry;
  const evidence = { sequence, fleets: fleets.length, digest };
  const message = 'The entry is well formed, and its ids match its keys.';
  if (ignored.length === 0) return { value: signed, message, evidence };
  const later = `A later release added members that this one does not know. The entry says that they may be ignored: ${ignored.join(', ')}.`;
  return { value: signed, message: `${message} ${later}`, evidence, warning: true };
}

/** The entry must have the namespace of the roots. Keys of one deployment must not count in another. */
export function checkNamespace({ namespace }: FleetEntry, roots: Root): Passed<true> {
  if (namespace !== roots.namespace)
    failCheck('the entry belongs to another namespace', { got: namespace, expected: roots.namespace });
  return { value: true, message: `The entry is of the namespace ${namespace}, as the roots are.` };
}

export function checkReleaseSignatures(
  { note }: SignedEntry,
  { release }: Root,
  { ed25519 }: Algorithms,
): Passed<true> {
  const signers = release.keys.filter((key) => isSignedByWith(note, key, ed25519)).map(({ name }) => name);
  const evidence = { got: signers.length, expected: release.threshold, signers: signers.join(', ') };
  if (signers.length < release.threshold) failCheck('too few entry-signing keys signed the entry', evidence);
  return {
    value: true,
    message: `The operator released the entry: ${signers.length} of its entry-signing keys signed (${evidence.signers}).`,
    evidence,
  };
}

/**
 * Checks the nodes' signatures under the keys in the entry. If somebody exchanges a key, that node's
 * signature no longer verifies. The same holds for absent nodes: their older signature is for a fleet with
 * exactly these keys.
 */
export function checkNodeSignatures(signed: SignedEntry, verify: Verify): Passed<true> {
  const fleets = signingFleets(signed.entry);
  for (const fleet of fleets) {
    const violation = checkPresent(fleet);
    if (violation !== undefined) failCheck(violation.message, violation.evidence);
    for (const node of fleet.nodes) {
      const evidence = { node: node.name, fleet: fleet.fleet.id };
      if (!isSignedByNode(signed, fleet, node, verify))
        failCheck('a node did not sign the entry that names it', evidence);
    }
  }
  const nodes = fleets.reduce((count, fleet) => count + fleet.nodes.length, 0);
  const absent = fleets.flatMap((fleet) =>
    fleet.nodes.filter((node) => isAbsent(fleet, node)).map(({ name }) => name),
  );
  if (absent.length === 0)
    return {
      value: true,
      message: `Each of the ${nodes} nodes of fleets in use signed the entry with its own key.`,
      evidence: { nodes },
    };
  return {
    value: true,
    message: `${nodes - absent.length} of the ${nodes} nodes of fleets in use signed the entry with their own keys. Absent nodes, which signed an earlier entry under the same keys: ${absent.join(', ')}.`,
    evidence: { nodes, absent: absent.join(', ') },
    warning: true,
  };
}

/**
 * Never accepts an older entry, or another one with the same sequence. A direct successor must name the
 * digest of the seen entry.
 */
export function checkNotOlder(
  { sequence, digest, previous }: FleetEntry,
  seen: Seen | undefined,
): Passed<true> {
  if (seen === undefined)
    return {
      value: true,
      message: 'This is the first entry that is shown here, so there is none to compare with.',
    };
  const evidence = { got: sequence, seen: seen.sequence };
  if (sequence < seen.sequence) failCheck('the entry is older than one that was shown here before', evidence);
  if (sequence === seen.sequence && digest !== seen.digest)
    failCheck('another entry of the same sequence was shown here before', evidence);
  if (sequence === seen.sequence + 1 && previous !== seen.digest)
    failCheck('the entry does not follow the one that was shown here before', evidence);
  return { value: true, message: 'The entry is not older than any that was shown here before.', evidence };
}

export function checkValidNow({ validFrom, validUntil }: FleetEntry, nowMs: number): Passed<true> {
  const evidence = { validFrom: isoTime(validFrom), validUntil: isoTime(validUntil) };
  if (nowMs < validFrom) failCheck('the entry is not valid yet', evidence);
  if (nowMs >= validUntil) failCheck('the entry is not valid any more', evidence);
  return { value: true, message: `The entry is valid until ${evidence.validUntil}.`, evidence };
}

/** @param root undefined if the roots were refused, which fails the bundle anyway */
export function checkFleet(
  entry: FleetEntry,
  purpose: Purpose,
  root: Root | undefined,
  isCustodyDemanded: boolean,
): Passed<EntryFleet> {
  // Another check handles simulated tokens.
  const tolerance = { allowSimulated: true };
  const value =
    purpose.fleet === undefined ? activeFleet(entry, tolerance) : fleetById(entry, purpose.fleet, tolerance);
  const evidence = { fleet: value.fleet.id, state: value.state };
  if (purpose.kind === 'register' && value.state !== 'active')
    failCheck('the fleet takes no registrations any more', evidence);
  const violation = purpose.kind === 'register' && root && checkCustody(value, root, isCustodyDemanded);
  if (violation) failCheck(violation.message, violation.evidence);
  if (purpose.kind === 'register')
    return { value, message: 'The entry names a fleet that takes registrations.', evidence };
  return {
    value,
    message: `The entry names the fleet that the backup asks for; it is ${value.state}.`,
    evidence,
  };
}

/**
 * @param root undefined if the roots were refused: then the weaker rule `regions` applies, which every root
 *   requires
 */
export function checkFleetSpread(fleet: EntryFleet, root: Root | undefined): Passed<true> {
  const violation = checkSpread(fleet, root?.spread ?? 'regions');
  if (violation !== undefined) failCheck(violation.message, { ...violation.evidence, fleet: fleet.fleet.id });
  return { value: true, message: describeSpread(fleet.nodes, fleet.fleet.threshold) };
}

export function checkSimulated(
  fleet: EntryFleet,
  root: Root | undefined,
  {
    allowSimulated,
    allowTpmOnly,
  }: { readonly allowSimulated: boolean; readonly allowTpmOnly?: boolean | undefined },
): Passed<true> {
  const names = simulatedNodes(fleet).map((node) => node.name);
  if (names.length === 0)
    return { value: true, message: 'No node of the fleet keeps its keys in a simulated token.' };
  const evidence = { nodes: names.join(', ') };
  // No vendor attests such a token. Only the witness, by its signature under the root, says that the hosts are real.
  if (root?.custody?.includes(fleet.fleet.id) && simulatedNodes(fleet, true).length === 0) {
    const message = `there is no HSM at ${evidence.nodes}: the keys are in software, on disks that only a TPM unlocks`;
    if (!allowTpmOnly && !allowSimulated)
      failCheck(`${message}. A profile accepts that with "allowTpmOnly"`, evidence);
    return { value: true, message: sentence(message), evidence: { tpmOnly: evidence.nodes }, warning: true };
  }
  if (!allowSimulated)
    failCheck(
      'nodes of this fleet keep keys in simulated tokens: in software, without an HSM. A profile accepts that with "allowSimulated"',
      evidence,
    );
  return {
    value: true,
    message: 'Nodes keep keys in simulated tokens: in software, without an HSM. That was allowed here.',
    evidence,
    warning: true,
  };
}
