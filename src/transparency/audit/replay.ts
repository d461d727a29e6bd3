/**
 * Replays the entries of a log in order, with the rules by which its witness should have admitted them: form,
 * namespace, signatures of entry-signing keys and nodes, the link to the previous entry, every key in one
 * place for ever, and no fleet dropped. The witness also fetched evidence, attestations and code. The entry
 * names these files.
 *
 * An entry may be signed under any root of the chain, but not under an older one than the previous entry.
 */

import { fail, fromUtf8, HoldfastError, sentence } from '#protocol/base';
import type { FleetEntry } from '#protocol/fleet';
import type { Verify } from '#protocol/statements';
import {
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
import { checkFirmwares, checkPolicies } from '../rules/changes.ts';
import {
  checkAbsent,
  checkContinuity,
  checkKeys,
  checkPrevious,
  checkReadmitted,
  checkRestored,
  checkSequence,
  checkSuccessions,
} from '../rules/entry-history.ts';
import { checkValidity } from '../rules/validity.ts';
import { changesBetween } from './changes.ts';
import { errorFinding, unknownSignatures } from './log-source.ts';
import { type Finding, finding } from './report.ts';

/** No fault for certain: the keys may be those of a root before the pinned one, or of one that is missing. */
const UNKNOWN_SIGNERS = {
  message: 'the entry is signed by keys that no root here names: a root may be missing',
  evidence: {},
};

export class Replay {
  readonly findings: Finding[] = [];
  /** The changes from entry to entry, in words. */
  readonly changes: { readonly sequence: number; readonly changed: readonly string[] }[] = [];
  readonly #roots: readonly Root[];
  readonly #verify: Verify;
  readonly #entries: FleetEntry[] = [];
  #root = 0;

  /** @param roots the whole chain, from the first known version */
  constructor(roots: readonly Root[], verify: Verify) {
    this.#roots = roots;
    this.#verify = verify;
  }

  get latest(): FleetEntry | undefined {
    return this.#entries.at(-1);
  }

  /**
   * Reports every fault of an entry. The entry still counts as the predecessor of the next one, because
   * otherwise all later entries would fail too.
   */
  add(index: number, leaf: Uint8Array): void {
    const name = `entry ${index}`;
    const signed = this.#tryParse(name, () => parseSignedEntry(fromUtf8(leaf)));
    if (signed === undefined) return;
    const faults = [
      ...this.#rules(signed.entry).flatMap((violation) => violation ?? []),
      ...this.#signatures(signed).flatMap((violation) => violation ?? []),
    ];
    for (const fault of faults) {
      const result = fault === UNKNOWN_SIGNERS ? 'unknown' : 'bad';
      this.findings.push(finding(name, result, sentence(fault.message), fault.evidence));
    }
    const { sequence, digest } = signed.entry;
    if (faults.length === 0)
      this.findings.push(
        finding(
          name,
          'good',
          'Signed by the operator and the nodes, linked to the one before, and admissible.',
          { sequence, digest },
        ),
      );
    this.changes.push({ sequence, changed: changesBetween(this.latest, signed.entry) });
    this.#entries.push(signed.entry);
  }

  #rules(entry: FleetEntry): readonly RuleResult[] {
    return [
      entry.namespace === this.#newest.namespace
        ? undefined
        : {
            message: 'the entry belongs to another namespace',
            evidence: { got: entry.namespace, expected: this.#newest.namespace },
          },
      checkSequence(entry, this.latest),
      checkPrevious(entry, this.latest),
      // Check only the length of the validity, because the entry may have expired long ago.
      checkValidity(entry, entry.validFrom),
      checkKeys(entry, this.#entries),
      checkContinuity(entry, this.#entries),
      ...signingFleets(entry).map(checkPresent),
      checkAbsent(entry, this.#entries),
      checkSuccessions(entry, this.latest),
      checkPolicies(entry, this.latest),
      checkFirmwares(entry, this.latest),
      checkReadmitted(entry, this.#entries.at(-1)),
      checkRestored(entry, this.latest),
    ];
  }

  #signatures(signed: SignedEntry): readonly RuleResult[] {
    const results: RuleResult[] = [];
    // Catch the error of an invalid signature, which must not end the audit of the entries that follow.
    const falseSignature = this.#violationOf(() => results.push(...this.#underRoots(signed)));
    return [...results, falseSignature, this.#violationOf(() => this.#nodes(signed))];
  }

  /**
   * Checks the entry-signing keys and the spread under the oldest root that accepts both, or else under the
   * oldest that accepts the keys.
   */
  #underRoots(signed: SignedEntry): readonly RuleResult[] {
    const spreadUnder = ({ spread }: Root) =>
      signingFleets(signed.entry).flatMap((fleet) => checkSpread(fleet, spread) ?? []);
    const released = this.#roots
      .slice(this.#root)
      .filter(({ release }) => entrySigners(signed, release.keys).length >= release.threshold);
    const root = released.find((candidate) => spreadUnder(candidate).length === 0) ?? released[0];
    if (root === undefined && this.#hasUnknownSigners(signed)) return [UNKNOWN_SIGNERS];
    if (root === undefined)
      return [
        ...spreadUnder(this.#newest),
        { message: 'too few entry-signing keys of any root signed the entry', evidence: {} },
      ];
    this.#root = this.#roots.indexOf(root);
    return spreadUnder(root);
  }

  /** Tells whether the entry has more signatures than its nodes and the known entry-signing keys account for. */
  #hasUnknownSigners({ entry, note }: SignedEntry): boolean {
    const known = this.#roots.flatMap(({ release }) => release.keys);
    const nodes = signingFleets(entry).flatMap((fleet) => fleet.nodes);
    return unknownSignatures(note, known) > nodes.length;
  }

  #nodes(signed: SignedEntry): void {
    for (const fleet of signingFleets(signed.entry)) {
      for (const node of fleet.nodes) {
        if (!isSignedByNode(signed, fleet, node, this.#verify))
          fail('not-signed', 'a node did not sign the entry that names it', {
            node: node.name,
            fleet: fleet.fleet.id,
          });
      }
    }
  }

  #violationOf(check: () => void): RuleResult {
    try {
      check();
      return undefined;
    } catch (error) {
      if (error instanceof HoldfastError) return { message: error.message, evidence: error.evidence };
      throw error;
    }
  }

  #tryParse<T>(name: string, read: () => T): T | undefined {
    try {
      return read();
    } catch (error) {
      this.findings.push(errorFinding(name, error));
      return undefined;
    }
  }

  get #newest(): Root {
    return this.#roots.at(-1) ?? fail('alarm', 'there is no root');
  }
}
