/**
 * Compares a log with the checkpoints that its cosigners show (c2sp.org/tlog-witness, "Monitors"). A log that hides
 * entries from its auditors, or has a second history, then differs from what its cosigners have seen.
 */
import { equalBytes, HoldfastError, utf8 } from '#protocol/base';
import type { Vkey } from '#protocol/notes';
import { hash } from '#protocol/statements';
import { type MemoryTree, type SignedCheckpoint, treeRoot } from '#protocol/tlog';
import type { Root } from '#protocol/trust';
import { type LogSource, readCheckpoint, Unreadable } from './log-source.ts';
import { type Finding, finding } from './report.ts';

/** Returns a reader for the files below a URL. */
export type OpenUrl = (url: string) => LogSource;

/** A cosigner's checkpoint, or why there is none. */
export interface CosignerView {
  readonly name: string;
  readonly shown: SignedCheckpoint | string;
}

/**
 * Fetches the checkpoint that a cosigner shows, or the reason why there is none. A checkpoint that the log did not
 * sign is returned as such a reason, because it is not the log's fault.
 */
async function viewAt(url: string | undefined, log: Vkey, open: OpenUrl): Promise<CosignerView['shown']> {
  if (url === undefined) return 'the root does not say where it shows its checkpoint';
  if (!/^https?:\/\//.test(url)) return 'the root has no web address for it';
  try {
    return await readCheckpoint(open(`${url.replace(/\/$/, '')}/${hash(utf8(log.name))}`), log);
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
      return { name, shown: await viewAt(url, root.log, open) };
    }),
  );
}

export async function compareWithCosigner(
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
  return equalBytes(await treeRoot(shown.size, tree.read), shown.root)
    ? finding(name, 'good', `Shows the same history, up to entry ${shown.size}.`, evidence)
    : finding(
        name,
        'bad',
        "Shows a different history, which the log has signed too. Keep the cosigner's checkpoint and a copy of the log as proof.",
        evidence,
      );
}
