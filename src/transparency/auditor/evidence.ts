/** Checks the files of an evidence folder or page, other than the bundle. */

import { fromUtf8, HoldfastError, sentence } from '#protocol/base';
import type { EntryNode, FleetEntry } from '#protocol/fleet';
import { type Finding, finding } from '../audit/report.ts';
import { auditPublication, isPublication, type VerifiedKeys } from '../evidence/audit.ts';
import { auditFiles } from '../evidence/named-files.ts';
import { ABOUT_FILE, parseAbout } from '../evidence/publication.ts';
import type { FoundBundle } from './find-bundle.ts';

/**
 * Repeats the checks of a ceremony's plan on its transcript. The operator package, which has the plans, implements
 * it.
 * @throws if the transcript is incomplete, forged or of an unknown plan
 */
export type VerifyTranscript = (text: string) => {
  readonly entry?: FleetEntry;
  readonly signers: readonly { readonly name: string }[];
  readonly exceptions: readonly unknown[];
  readonly head: string;
};

/**
 * Checks the files of an evidence folder.
 * @param certain the verified keys; undefined if the bundle does not verify, and then only the folder's own
 *   list is checked
 */
export function auditEvidence(
  { files, findings = [] }: FoundBundle,
  certain: VerifiedKeys | undefined,
  verifyTranscript: VerifyTranscript,
): readonly Finding[] {
  if (files === undefined) return findings;
  const named = certain === undefined ? [] : auditFiles(certain.entry, evidenceFilesIn(files));
  if (!isPublication(files)) return [...findings, ...named];
  return [
    ...findings,
    ...auditPublication(files, certain),
    ...named,
    ...(certain === undefined ? [] : auditTranscripts(files, certain, verifyTranscript)),
  ];
}

/** Returns the evidence files, by their names below `files/`. */
function evidenceFilesIn(files: ReadonlyMap<string, Uint8Array>): ReadonlyMap<string, Uint8Array> {
  const below = [...files].filter(([path]) => path.startsWith('files/'));
  return new Map(below.map(([path, bytes]) => [path.slice('files/'.length), bytes]));
}

/**
 * Checks that each transcript produces the fleet for which it is published, with the keys and tokens of the
 * entry. (Attack: an entry names the keys of a development ceremony, which nobody watched, and calls its
 * tokens security modules.)
 */
export function auditTranscripts(
  files: ReadonlyMap<string, Uint8Array>,
  { entry }: Pick<VerifiedKeys, 'entry'>,
  verifyTranscript: VerifyTranscript,
): readonly Finding[] {
  const json = files.get(ABOUT_FILE);
  if (json === undefined) return [];
  return listedTranscripts(json).map(({ fleet, file }) => {
    const name = `transcript ${file.replace(/^files\//, '')}`;
    const bytes = files.get(file);
    if (bytes === undefined) return finding(name, 'unknown', 'Is not in this folder.');
    try {
      const { entry: derived, signers, exceptions, head } = verifyTranscript(fromUtf8(bytes));
      const evidence = { head, signers: signers.length, exceptions: exceptions.length };
      const derivedFleet = derived?.fleets.find((candidate) => candidate.fleet.id === fleet);
      const published = entry.fleets.find((candidate) => candidate.fleet.id === fleet);
      if (derivedFleet === undefined || published === undefined)
        return finding(name, 'bad', 'The fleet does not follow from the keys that this ceremony read back.', {
          ...evidence,
          fleet,
        });
      const other = published.nodes.find(
        (node, i) => describeToken(node) !== describeToken(derivedFleet.nodes[i]),
      );
      if (other !== undefined) {
        const ceremony = describeToken(derivedFleet.nodes.find(({ id }) => id === other.id));
        const mismatch = { node: other.name, entry: describeToken(other), ceremony };
        return finding(
          name,
          'bad',
          'The entry describes a token differently than this ceremony read it back.',
          { ...evidence, ...mismatch },
        );
      }
      const who =
        signers.length === 0
          ? 'Nobody signed it: it belongs to a development fleet.'
          : `${signers.length} people signed it: ${signers.map((signer) => signer.name).join(', ')}.`;
      const message = `The transcript of the ceremony is complete, and the fleet follows from the keys that it read back. ${who}`;
      return finding(
        name,
        signers.length === 0 || exceptions.length > 0 ? 'noted' : 'good',
        message,
        evidence,
      );
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      // Another version of this program may have other plans, or another transcript format. That does not
      // indicate forgery.
      const { plan, expected } = error.evidence;
      const other =
        error.code === 'malformed' &&
        (plan !== undefined || String(expected).startsWith('holdfast/transcript/'));
      return finding(name, other ? 'unknown' : 'bad', sentence(error.message), error.evidence);
    }
  });
}

function describeToken(node: EntryNode | undefined): string {
  if (node === undefined) return 'none';
  const { model, class: where, simulated } = node.token;
  return `${model}, ${where}${simulated ? ', simulated' : ''}`;
}

/** Reads the list of transcripts. An invalid list has its own finding already, so it counts as empty here. */
function listedTranscripts(json: Uint8Array) {
  try {
    return parseAbout(json).transcripts;
  } catch (error) {
    if (error instanceof HoldfastError) return [];
    throw error;
  }
}
