/**
 * Imports into a standby the log of a witness that the cosigners have replaced (docs/spec/standby.md, "Takeover").
 */

import { equalBytes, fail, utf8 } from '#protocol/base';
import { formatNote, signaturesOf } from '#protocol/notes';
import { hasReplaced, requireStandbyWitness, silenceFor } from '#protocol/publishing';
import { tryVerify } from '#protocol/statements';
import {
  leafHash,
  MemoryTree,
  openCheckpoint,
  type SignedCheckpoint,
  type TreeHead,
  treeRoot,
} from '#protocol/tlog';
import type { Root } from '#protocol/trust';
import type { Files } from '../files.ts';
import { writeHead } from '../log/head.ts';
import { CHECKPOINT, publishTiles } from '../log/tiles.ts';
import type { Takeover } from '../partner-files.ts';
import { type CosignerReport, statementsIn, summariseReports } from './reports.ts';

/**
 * Requires that enough cosigners have replaced the witness.
 * @param before the witness's last root @throws `not-allowed`
 */
export function requireReplaced(before: Root, reports: readonly CosignerReport[]): void {
  const silence = silenceFor(before);
  const statements = statementsIn(reports);
  const got = before.cosigners.filter((cosigner) => hasReplaced(cosigner, silence, statements)).length;
  const expected = requireStandbyWitness(before).threshold;
  if (got < expected)
    fail(
      'not-allowed',
      `too few cosigners have replaced the witness. They must join with this request, and restart: ${summariseReports(reports)}`,
      { got, expected },
    );
}

/**
 * Returns the checkpoints that the witness's log has signed, and drops the rest. So no cosigner can block a
 * takeover with a tree that it made up.
 */
export function checkpointsOf({ log }: Root, texts: readonly (string | undefined)[]): SignedCheckpoint[] {
  return texts.flatMap((text) => tryVerify(() => openCheckpoint(text ?? '', log)) ?? []);
}

/**
 * Writes the log as the witness left it. It may be interrupted and repeated, until the standby first starts.
 * @throws `not-signed` unless the witness signed exactly these entries; `not-allowed` if a cosigner has cosigned
 *   entries that they lack
 */
export async function importLog(
  files: Files,
  before: Root,
  { checkpoint: text, entries }: Pick<Takeover, 'checkpoint' | 'entries'> & Partial<Takeover>,
  reports: readonly CosignerReport[],
): Promise<void> {
  const checkpoint = openCheckpoint(text, before.log);
  const leaves = entries.map(utf8);
  const tree = new MemoryTree();
  for (const leaf of leaves) tree.append(leafHash(leaf));
  const contains = async ({ size, root }: TreeHead): Promise<boolean> =>
    size <= tree.size && equalBytes(await treeRoot(size, tree.read), root);

  if (checkpoint.size !== tree.size || !(await contains(checkpoint)))
    fail('not-signed', 'the entries in the request are not those that the witness signed');
  const cosigned = reports.map((report) => report.checkpoint);
  for (const known of checkpointsOf(before, cosigned))
    if (!(await contains(known)))
      fail(
        'not-allowed',
        'a cosigner has signed entries that the request lacks: the operator runs "holdfast deploy root" again',
        { got: tree.size, cosigned: known.size },
      );

  const { note } = checkpoint;
  await publishTiles(files, 0, tree, leaves);
  // Keep only the log's signature. Nothing has verified the cosignatures, and the log collects new ones.
  await files.write(CHECKPOINT, formatNote({ ...note, signatures: signaturesOf(note, before.log) }));
  await writeHead(files, checkpoint);
}
