/**
 * Compares a log with the checkpoints that its cosigners show (c2sp.org/tlog-witness, "Monitors"). A log that hides
 * entries from its auditors, or has a second history, then differs from what its cosigners have seen.
 */
import { equalBytes, fromUtf8, HoldfastError, utf8 } from '#protocol/base';
import { isSignedBy, parseNote } from '#protocol/notes';
import { hash, tryVerify } from '#protocol/statements';
import { cosignatureTime, type MemoryTree, parseCheckpoint, type TreeHead, treeRoot } from '#protocol/tlog';
import type { Root } from '#protocol/trust';
import { type LogSource, readWhole, Unreadable } from './log-source.ts';
import { type Finding, finding } from './report.ts';

/** The name of the finding which says that no cosigner was compared. */
export const NONE_COMPARED = 'cosigners';

/** Returns a reader for the files below a URL. */
export type OpenUrl = (url: string) => LogSource;

interface Shown extends TreeHead {
  /** Whether the log's key in the auditor's root has signed the checkpoint. */
  readonly isSignedByLog: boolean;
  readonly isCosigned: boolean;
}

/** A cosigner's checkpoint, or why there is none. */
export interface CosignerView {
  readonly name: string;
  readonly shown: Shown | string;
}

/**
 * Accepts a checkpoint of this log, whoever has signed it. (Attack: operator and witness replace the keys of the log
 * and its cosigners, and hide the new root from the auditor together with the entries that follow.)
 * @throws `malformed`
 */
function openShown(text: string, { log, cosigners }: Root): CosignerView['shown'] {
  const note = parseNote(text);
  const { origin, size, root } = parseCheckpoint(note.text);
  if (origin !== log.name) return 'the checkpoint belongs to another log';
  const isSignedByLog = tryVerify(() => isSignedBy(note, log)) === true;
  const isCosigned = cosigners.some((vkey) => tryVerify(() => cosignatureTime(note, vkey)) !== undefined);
  return { size, root, isSignedByLog, isCosigned };
}

/** Fetches the checkpoint that a cosigner shows, or the reason why there is none. */
async function viewAt(url: string | undefined, root: Root, open: OpenUrl): Promise<CosignerView['shown']> {
  if (url === undefined) return 'the root does not say where it shows its checkpoint';
  if (!/^https?:\/\//.test(url)) return 'the root has no web address for it';
  try {
    const source = open(`${url.replace(/\/$/, '')}/${hash(utf8(root.log.name))}`);
    return openShown(fromUtf8(await readWhole(source, 'checkpoint')), root);
  } catch (error) {
    if (error instanceof Unreadable || error instanceof HoldfastError) return error.message;
    throw error;
  }
}

/**
 * Reads each cosigner's checkpoint. Call it before reading the log's own, so that no cosigner seems ahead
 * only because the log grew in between.
 */
export function readCosignerViews(root: Root, open: OpenUrl): Promise<CosignerView[]> {
  return Promise.all(
    root.cosigners.map(async ({ name }) => {
      const { url } = root.cosignerUrls?.find((listed) => listed.name === name) ?? {};
      return { name, shown: await viewAt(url, root, open) };
    }),
  );
}

/** Returns a finding for each view, and a further one if none of them was compared. */
export async function compareWithCosigners(
  views: readonly CosignerView[],
  tree: MemoryTree,
): Promise<Finding[]> {
  const findings = await Promise.all(views.map((view) => compareWithCosigner(view, tree)));
  if (findings.some(({ result }) => result !== 'noted')) return findings;
  const message =
    'No cosigner was compared, so this audit cannot notice entries that the log hides from you.';
  return [...findings, finding(NONE_COMPARED, 'noted', message)];
}

async function compareWithCosigner(
  { name: cosigner, shown }: CosignerView,
  tree: MemoryTree,
): Promise<Finding> {
  const name = `cosigner ${cosigner}`;
  if (typeof shown === 'string') return finding(name, 'noted', `Not compared: ${shown}.`);
  const evidence = { here: tree.size, there: shown.size };
  if (shown.size > tree.size)
    return finding(
      name,
      'unknown',
      'Has seen more entries than the log shows here. If that lasts, the log hides entries.',
      evidence,
    );
  const isSame = equalBytes(await treeRoot(shown.size, tree.read), shown.root);
  if (isSame && !shown.isSignedByLog && !shown.isCosigned)
    return finding(name, 'noted', 'Not compared: neither the log nor a cosigner signed the checkpoint.');
  if (isSame) return finding(name, 'good', `Shows the same history, up to entry ${shown.size}.`, evidence);
  if (!shown.isSignedByLog)
    return finding(
      name,
      'unknown',
      'Shows a different history, under a key of the log that the root does not name. Either the log hides a newer root, or the cosigner is wrong.',
      evidence,
    );
  return finding(
    name,
    'bad',
    "Shows a different history, which the log has signed too. Keep the cosigner's checkpoint and a copy of the log as proof.",
    evidence,
  );
}
