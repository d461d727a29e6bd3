/**
 * Keeps a journal of the files that a restore has delivered. Rewriting the record for each would take too
 * long.
 */
import { inBackground } from '../../history/concurrency.ts';
import type { BackupsContext } from '../context.ts';
import { withoutAwaited } from '../state/record.ts';
import { appendJsonLines, readJsonLines } from './text-files.ts';

const pathOf = ({ layout }: BackupsContext): string => `${layout.own}/delivered`;

/** Moves the journal's entries into the record. */
export async function settleDelivered(context: BackupsContext): Promise<void> {
  const files = context.platform.files();
  if (files.find(pathOf(context)) === undefined) return;
  const delivered = new Set(await readJsonLines(files, pathOf(context)));
  await context.update((record) => withoutAwaited(record, (name) => delivered.has(name)));
  files.remove(pathOf(context));
}

/**
 * Runs work that reports delivered files, and journals them. If a line is lost, the next try finds the file
 * in place.
 */
export async function withDeliveryJournal(
  context: BackupsContext,
  work: (add: (name: string) => void) => Promise<unknown>,
): Promise<void> {
  const waiting: string[] = [];
  let written = Promise.resolve();
  const flush = async (): Promise<void> =>
    appendJsonLines(context.platform.files(), pathOf(context), waiting.splice(0));
  try {
    await work((name) => {
      if (waiting.push(name) === 1) written = inBackground(written.then(flush));
    });
  } finally {
    await written;
    await settleDelivered(context);
  }
}
