/**
 * The admission policy of a log of fleet entries (docs/spec/transparency.md, "The witness's admission policy"). It
 * is one table of rules, from which the published page is made too. Pure: log.ts provides the log's contents
 * and the fetched files.
 *
 * An item that cannot be checked, because the entry is malformed or its evidence was not fetched yet, is
 * `unchecked`, which never counts as passed. Every item is checked, even after a failure, so that the
 * operator sees all faults at once.
 */

import { type Evidence, HoldfastError, type Id, toHex } from '#protocol/base';
import { type EntryFleet, type EntryNode, type FleetEntry, requireKnown } from '#protocol/fleet';
import { hasWitness } from '#protocol/publishing';
import { namedTokensOf } from '#protocol/spares';
import type { Verify } from '#protocol/statements';
import {
  checkCustody,
  checkPresent,
  checkSpread,
  entrySigners,
  isSignedByNode,
  parseSignedEntry,
  type Root,
  type RuleResult,
  type SignedEntry,
  signingFleets,
} from '#protocol/trust';
import {
  approvalIdsIn,
  checkChanges,
  checkFirmwares,
  checkPolicies,
  isPolicyOf,
} from '../../rules/changes.ts';
import {
  checkAbsent,
  checkContinuity,
  checkKeys,
  checkPrevious,
  checkReadmitted,
  checkRestored,
  checkSequence,
  checkSuccessions,
} from '../../rules/entry-history.ts';
import { checkValidity } from '../../rules/validity.ts';
import { type AttestationRoots, whyNotAttested } from './attestation.ts';
import { containsKey } from './attested-key.ts';
import { type Fetched, filesOf } from './evidence.ts';
import type { AdmissionItem } from './responses.ts';

export interface PolicyContext {
  readonly nowMs: number;
  /** All entries of the log, in order. */
  readonly admitted: readonly FleetEntry[];
  /** The newest root that this witness has. */
  readonly root: Root;
  readonly verify: Verify;
  /** Measurements that this witness knows. If undefined, any is admitted. */
  readonly measurements: ReadonlySet<string> | undefined;
  /** The ids of the changes that a person here has approved. By default none. */
  readonly approved?: ReadonlySet<Id>;
  /** Roots of vendors who attest with X.509. */
  readonly attestationRoots: AttestationRoots;
  /** The fetched files by URL; undefined if they were not fetched yet. */
  readonly fetched: ReadonlyMap<string, Fetched> | undefined;
}

interface PolicyRule {
  readonly item: string;
  /** The rule's description, as published. */
  readonly description: string;
  readonly needsFetched?: true;
  readonly check: (signed: SignedEntry, context: PolicyContext) => RuleResult;
}

const violation = (message: string, evidence: Evidence = {}): RuleResult => ({ message, evidence });

export const NOT_APPROVED =
  'the witness has not approved a waiting change: send it proposals.json or the proposal of the restore, for "holdfast witness approve"';

const items: readonly PolicyRule[] = [
  {
    item: 'form',
    description:
      'The entry is a signed note whose text is one line in canonical form. Every id in it matches the keys that it identifies.',
    check: ({ entry }) => void requireKnown(entry),
  },
  {
    item: 'namespace',
    description: 'The entry has the same namespace as the roots.',
    check: ({ entry }, { root }) =>
      entry.namespace === root.namespace
        ? undefined
        : violation('the namespace differs', { got: entry.namespace, expected: root.namespace }),
  },
  {
    item: 'release',
    description:
      'At least the required number of entry-signing keys signed the entry. The roots list these keys and set the number.',
    check: (signed, { root: { release } }) => {
      const signers = entrySigners(signed, release.keys).map(({ name }) => name);
      return signers.length >= release.threshold
        ? undefined
        : violation('too few entry-signing keys signed', {
            got: signers.length,
            expected: release.threshold,
            signers: signers.join(', '),
          });
    },
  },
  {
    item: 'sequence',
    description:
      'The sequence number is exactly one higher than in the previous entry. The first entry has number 1.',
    check: ({ entry }, { admitted }) => checkSequence(entry, admitted.at(-1)),
  },
  {
    item: 'previous',
    description: 'The entry names the digest of the previous entry. The first entry names none.',
    check: ({ entry }, { admitted }) => checkPrevious(entry, admitted.at(-1)),
  },
  {
    item: 'validity',
    description: 'The entry is valid now, and its validity period is at most 400 days.',
    check: ({ entry }, { nowMs }) => checkValidity(entry, nowMs),
  },
  {
    item: 'keys',
    description:
      'Each identity key and each sealing key is used in only one place, across all entries ever admitted. No other fleet reuses it.',
    check: ({ entry }, { admitted }) => checkKeys(entry, admitted),
  },
  {
    item: 'continuity',
    description:
      'A fleet stays in the entry at least until it is retired, and a retired fleet stays retired. A fleet’s quorum and keys cannot change, because its id is their hash.',
    check: ({ entry }, { admitted }) => checkContinuity(entry, admitted),
  },
  {
    item: 'nodes',
    description:
      'Every node signed the entry with its own identity key, except in retired fleets. A node that is listed as absent instead signed an earlier entry of this log, for a fleet with the same keys. Its description is unchanged from the previous entry. In an active fleet, at least a quorum of nodes is present. A readmission either begins in this entry or is unchanged from the previous entry. So is a restore from a snapshot, which stays listed, and begins with a readmission of its tokens. Each later token of a node is certified by the one before, and signs in its place once it is in force. The list of these tokens only grows.',
    check: (signed, { verify, admitted }) =>
      firstOf(nodesOf(signed.entry), ({ fleet, node }) =>
        isSignedByNode(signed, fleet, node, verify)
          ? undefined
          : violation('a node did not sign', nodeEvidence(fleet, node)),
      ) ??
      firstOf(signingFleets(signed.entry), checkPresent) ??
      checkAbsent(signed.entry, admitted) ??
      checkSuccessions(signed.entry, admitted.at(-1)) ??
      checkRestored(signed.entry, admitted.at(-1)) ??
      checkReadmitted(signed.entry, admitted.at(-1)),
  },
  {
    item: 'evidence',
    description:
      'The witness fetched each evidence file and each attestation, and its digest matches the entry. For retired fleets, it fetches only files that no earlier entry named.',
    needsFetched: true,
    check: ({ entry }, { fetched, admitted }) =>
      firstOf(filesOf(entry, admitted), ({ url, digest, about }) => {
        const got = fetched?.get(url) ?? { problem: 'it was not fetched' };
        if ('problem' in got)
          return violation('a file of evidence could not be fetched', { about, url, problem: got.problem });
        return got.digest === digest
          ? undefined
          : violation('a file of evidence has the wrong digest', {
              about,
              url,
              got: got.digest,
              expected: digest,
            });
      }),
  },
  {
    item: 'measurements',
    description:
      'If the witness keeps a list of code measurements, the list contains every measurement that a fleet permits. Retired fleets are exempt.',
    check: ({ entry }, { measurements }) =>
      firstOf(signingFleets(entry), ({ fleet, measurements: permitted }) => {
        const unknown = permitted.find(
          ({ digest }) => measurements !== undefined && !measurements.has(digest),
        );
        return (
          unknown &&
          violation('a measurement is not known here', { fleet: fleet.id, measurement: unknown.digest })
        );
      }),
  },
  {
    item: 'spread',
    description:
      'No region has enough nodes of a fleet to reach its threshold t. Neither has an operator, unless the root demands only a spread over regions. Neither has a provider of virtual TPMs. Retired fleets are exempt.',
    check: ({ entry }, { root }) => firstOf(signingFleets(entry), (fleet) => checkSpread(fleet, root.spread)),
  },
  {
    item: 'custody',
    description:
      'If the root demands TPM custody, it names every active fleet. None of their tokens lists residual access, and new images wait a week or longer.',
    check: ({ entry }, { root }) =>
      firstOf(entry.fleets, (fleet) => (fleet.state === 'active' ? checkCustody(fleet, root) : undefined)),
  },
  {
    item: 'changes',
    description:
      'A person at the witness has approved each restore from a snapshot, and each image, firmware, spare and policy that waits for hosts in TPM custody. An image is among the measurements, and its sources among the evidence. A spare is for a token in force that has none, and never waited for another site. A host’s new firmware has waited. Nothing waits in a retired fleet. A fleet’s first sealed policy names only this log and the cosigners and the standby of the root. A later one has waited, or records that this witness has taken over.',
    check: ({ entry }, { approved, admitted, root }) =>
      firstOf(entry.fleets, (fleet) => checkChanges(fleet, admitted)) ??
      checkFirmwares(entry, admitted.at(-1)) ??
      checkPolicies(entry, admitted.at(-1)) ??
      firstOf(entry.fleets, ({ fleet, policy }) => {
        const isFirst = !admitted
          .at(-1)
          ?.fleets.some((candidate) => candidate.fleet.id === fleet.id && candidate.policy);
        return policy && isFirst && !isPolicyOf(root, policy)
          ? violation(
              'the sealed policy names another standby, another log or other cosigners than the root',
              {
                fleet: fleet.id,
              },
            )
          : undefined;
      }) ??
      firstOf(entry.fleets, ({ fleet, policy }) => {
        const successor = policy?.successors?.at(-1);
        const before = admitted.at(-1)?.fleets.find((candidate) => candidate.fleet.id === fleet.id)?.policy;
        return successor && successor !== before?.successors?.at(-1) && !hasWitness(root, successor)
          ? violation('the sealed policy says that a standby has replaced this witness', { fleet: fleet.id })
          : undefined;
      }) ??
      firstOf(approvalIdsIn(entry), (change) =>
        approved?.has(change) ? undefined : violation(NOT_APPROVED, { change }),
      ),
  },
  {
    item: 'attestation',
    description:
      'Each sealing key has an attestation that contains the key, unless its token is simulated. If the witness lists a vendor’s root certificates for the attestation’s format, an X.509 chain leads from one of them to the key. For other formats the witness does not verify the vendor’s signature, so auditors must check it by hand.',
    needsFetched: true,
    check: ({ entry }, { fetched, attestationRoots, nowMs }) =>
      firstOf(nodesOf(entry, namedTokensOf), ({ fleet, node }) => {
        const { attestation, token, sealingKey } = node;
        if (attestation === undefined)
          return token.simulated
            ? undefined
            : violation('a sealing key has no attestation', nodeEvidence(fleet, node));
        const got = fetched?.get(attestation.url);
        const bytes = got !== undefined && 'bytes' in got ? got.bytes : undefined;
        if (bytes === undefined || !containsKey(bytes, sealingKey))
          return violation('an attestation does not contain the sealing key that it is for', {
            ...nodeEvidence(fleet, node),
            key: toHex(sealingKey),
          });
        const roots = attestationRoots.get(attestation.format);
        const why = roots && whyNotAttested(bytes, sealingKey, roots, nowMs);
        return why === undefined
          ? undefined
          : violation(`an attestation does not verify: ${why}`, nodeEvidence(fleet, node));
      }),
  },
];

/** The items as published at /policy. */
export const publishedItems: readonly { readonly item: string; readonly words: string }[] = items.map(
  ({ item, description }) => ({ item, words: description }),
);

export interface PolicyResult {
  readonly items: readonly AdmissionItem[];
  /** The parsed entry, if it is well formed. */
  readonly signed?: SignedEntry;
}

/** @param text the signed entry, from anyone */
export function evaluatePolicy(text: string, context: PolicyContext): PolicyResult {
  const signed = catchViolation(() => parseSignedEntry(text));
  const results = items.map((rule): AdmissionItem => {
    const { item, description, needsFetched } = rule;
    if ('wrong' in signed)
      return item === 'form'
        ? failed(item, signed.wrong)
        : { item, words: description, result: 'unchecked', evidence: {} };
    if (needsFetched && context.fetched === undefined)
      return { item, words: description, result: 'unchecked', evidence: {} };
    const outcome = catchViolation(() => rule.check(signed.value, context));
    const wrong = 'wrong' in outcome ? outcome.wrong : outcome.value;
    return wrong === undefined
      ? { item, words: description, result: 'passed', evidence: {} }
      : failed(item, wrong);
  });
  return { items: results, ...('value' in signed && { signed: signed.value }) };
}

export function firstFailed({ items: results }: PolicyResult): AdmissionItem | undefined {
  return results.find(({ result }) => result === 'failed');
}

export function isAdmitted({ items: results, signed }: PolicyResult): boolean {
  return signed !== undefined && results.every(({ result }) => result === 'passed');
}

const failed = (item: string, { message, evidence }: NonNullable<RuleResult>): AdmissionItem => ({
  item,
  result: 'failed',
  words: message,
  evidence,
});

/**
 * Runs a check, and turns a HoldfastError into a violation. Any other error is a bug, and must not look like
 * a violation.
 */
function catchViolation<T>(
  run: () => T,
): { readonly value: T } | { readonly wrong: NonNullable<RuleResult> } {
  try {
    return { value: run() };
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    return { wrong: { message: error.message, evidence: error.evidence } };
  }
}

function firstOf<T>(all: Iterable<T>, rule: (element: T) => RuleResult): RuleResult {
  for (const element of all) {
    const outcome = rule(element);
    if (outcome !== undefined) return outcome;
  }
  return undefined;
}

function nodesOf(
  entry: FleetEntry,
  list = (fleet: EntryFleet): readonly EntryNode[] => fleet.nodes,
): { readonly fleet: EntryFleet; readonly node: EntryNode }[] {
  return signingFleets(entry).flatMap((fleet) => list(fleet).map((node) => ({ fleet, node })));
}

function nodeEvidence({ fleet }: EntryFleet, { name, id }: EntryNode): { fleet: Id; node: string; id: Id } {
  return { fleet: fleet.id, node: name, id };
}
