/**
 * Puts the downloaded databases in place, and lets a restore take effect only once the app has opened them. If it
 * cannot, the old databases and their key come back. `record.commit` notes each step, so that the next call can go on.
 */
import type { HoldfastError } from '#protocol/base';
import type { BackupsContext } from '../context.ts';
import { afterCommit, afterUndo } from '../state/after-restore.ts';
import { hasCode, unlessUnavailable } from '../state/problems.ts';
import type { DatabaseSwap, ReplacedData, SwapUndo } from '../state/record.ts';
import { whileDatabasesClosed } from './app-callback.ts';
import { newMark, presentDatabases, sizeOfFile, stampOfDatabases } from './app-data.ts';
import { removeAside } from './aside.ts';
import { handOverKey, readKey, sealKey, unsealKey } from './database-key.ts';
import { makeEmptyFolders } from './empty-folders.ts';
import { abortExchange, type Exchange, exchangeDatabases, incomingAt, stateOfExchange } from './exchange.ts';
import { claimRestored } from './owner.ts';

/**
 * What a call may assume about the app's databases. With `unknown`, it must not call the adapters, because the app may
 * be waiting for this call before it opens them.
 */
export type DatabaseUse = 'unknown' | 'in-use' | 'not-opened';

/** How often the app may end while it opens restored databases at its start, before they count as unusable. */
const CRASHES_MAX = 2;
const KEEPS_CRASHING = 'the app has ended each time that it opened the database';

/** Returns the id under which a restore's own key is sealed. */
export const restoredKeyId = (asideId: string): string => `${asideId} restored`;

const asideIdOf = (swap: DatabaseSwap): string => swap.awaited.asideId ?? '';

const exchangeOf = (swap: DatabaseSwap): Exchange => ({
  incoming: swap,
  asideId: asideIdOf(swap),
  hadMain: swap.asideId !== undefined,
});

const reverseExchangeOf = (undo: SwapUndo): Exchange => ({
  incoming: undo,
  asideId: undo.asideId,
  hadMain: true,
});

/** Saves more facts about the swap, unless it has ended. */
function note(context: BackupsContext, facts: Partial<DatabaseSwap>): Promise<void> {
  return context.update(({ commit }) => ({ commit: commit && { ...commit, ...facts } }));
}

/** Gives the app the key of the databases that the swap has replaced. Without any, it keeps its present key. */
async function handKeyBack(context: BackupsContext, swap: DatabaseSwap): Promise<void> {
  const aside = context.record.aside.find(({ id }) => id === asideIdOf(swap));
  const key = aside && (await unsealKey(context, aside));
  if (key === undefined && swap.asideId === undefined) return;
  if (key !== (await readKey(context))) await handOverKey(context, key ?? '');
}

/** Puts the downloaded databases in place, with their key. They must be closed. */
export async function swapIn(context: BackupsContext, swap: DatabaseSwap): Promise<void> {
  const key = await unsealKey(context, { id: restoredKeyId(asideIdOf(swap)), sealedKey: swap.sealedKey });
  const exchange = exchangeOf(swap);
  try {
    await exchangeDatabases(context, exchange, async () => {
      if (key !== undefined) await handOverKey(context, key);
    });
  } catch (error) {
    if (stateOfExchange(context, exchange) === 'half-done')
      await abortExchange(context, exchange, () => handKeyBack(context, swap));
    throw error;
  }
  await note(context, { stamp: await stampOfDatabases(context) });
}

async function requireReadable(context: BackupsContext): Promise<void> {
  for (const database of await presentDatabases(context)) await database.requireReadable();
}

/** Lets the restore take effect: its files are awaited from now on, and the old data is given up. */
async function acceptSwap(context: BackupsContext, swap: DatabaseSwap): Promise<void> {
  const isUnchanged = swap.stamp === (await stampOfDatabases(context));
  // If the database is busy, the next backup names the owner.
  if (swap.staged !== undefined) await claimRestored(context).catch(unlessUnavailable);
  // Naming the owner is no change of the person's data.
  const stamp = isUnchanged ? await stampOfDatabases(context) : undefined;
  await makeEmptyFolders(context, swap.emptyFolders ?? []);
  await context.update((record) => afterCommit(record, swap, stamp, context.clock()));
}

/** Saves all that the next start needs to finish the undo. The databases must be closed. */
async function noteUndo(context: BackupsContext, swap: DatabaseSwap, detail: string): Promise<SwapUndo> {
  const { layout, clock } = context;
  const id = newMark();
  const key = await readKey(context).catch(unlessUnavailable);
  const sealedKey = key && (await sealKey(context, key, id));
  const refused: ReplacedData = { id, timeMs: clock(), marks: [newMark()], deleted: [], sealedKey };
  const swapped = layout.databases.filter((file) => swap.others?.some(({ name }) => name === file.name));
  const undo = {
    ...incomingAt(context, layout.asidePathOf(layout.main, asideIdOf(swap))),
    others: swapped.map((file) => ({
      ...incomingAt(context, layout.asidePathOf(file, asideIdOf(swap))),
      name: file.name,
    })),
    asideId: id,
    stamp: await stampOfDatabases(context),
    detail,
  };
  await context.update(({ aside }) => ({ aside: [...aside, refused], commit: { ...swap, undo } }));
  return undo;
}

async function swapBack(context: BackupsContext, swap: DatabaseSwap, undo: SwapUndo): Promise<void> {
  await exchangeDatabases(context, reverseExchangeOf(undo), () => handKeyBack(context, swap));
  await endUndo(context, swap, undo);
}

/** Ends the restore. The refused databases stay as replaced data if the app may have written to them. */
async function endUndo(context: BackupsContext, swap: DatabaseSwap, undo: SwapUndo): Promise<void> {
  await context.files.refresh?.(context.layout.folder);
  await context.update((record) =>
    afterUndo(record, swap, undo, (name) => sizeOfFile(context, name) === undefined),
  );
  if (undo.stamp === swap.stamp) await removeAside(context, undo.asideId);
}

async function undoSwap(context: BackupsContext, swap: DatabaseSwap, detail: string): Promise<void> {
  await whileDatabasesClosed(context, async () =>
    swapBack(context, swap, await noteUndo(context, swap, detail)),
  );
}

const needsTrial = ({ database }: BackupsContext, { staged }: DatabaseSwap): boolean =>
  database !== undefined && staged !== undefined;

/**
 * Accepts the swapped databases if the app can read them, and undoes the swap otherwise.
 * @param reopenError why the app has failed to open them
 * @returns why the swap is undone
 */
export async function concludeSwap(
  context: BackupsContext,
  reopenError: HoldfastError | undefined,
): Promise<HoldfastError | undefined> {
  const swap = context.record.commit as DatabaseSwap;
  try {
    if (needsTrial(context, swap))
      await (reopenError ? Promise.reject(reopenError) : requireReadable(context));
  } catch (error) {
    if (!hasCode(error, 'store-unavailable', 'store-damaged')) throw error;
    await undoSwap(context, swap, error.message);
    return error;
  }
  await acceptSwap(context, swap);
  return undefined;
}

/** Finds out whether the app can open the databases that an interrupted restore has put in place. */
async function repeatTrial(context: BackupsContext, swap: DatabaseSwap, use: DatabaseUse): Promise<void> {
  // The app may have worked with them for hours, so no passing failure may take them away.
  if (use === 'in-use' && swap.stamp !== (await stampOfDatabases(context))) {
    await requireReadable(context);
    return acceptSwap(context, swap);
  }
  const { crashes = 0 } = swap;
  if (crashes >= CRASHES_MAX) return undoSwap(context, swap, KEEPS_CRASHING);
  // Count a crash in advance, because nothing can be saved after one.
  await note(context, { crashes: crashes + 1 });
  try {
    const reopened = await whileDatabasesClosed(context, async () => undefined).catch(unlessUnavailable);
    await concludeSwap(context, reopened?.reopenError);
  } finally {
    await note(context, { crashes });
  }
}

/** @returns false if the app has written to the refused databases since, so that they get another trial */
async function resumeUndo(
  context: BackupsContext,
  swap: DatabaseSwap,
  undo: SwapUndo,
  use: DatabaseUse,
): Promise<boolean> {
  const state = stateOfExchange(context, reverseExchangeOf(undo));
  if (state === 'done' || state === 'overtaken') await endUndo(context, swap, undo);
  else if (state === 'half-done') await swapBack(context, swap, undo);
  else if (undo.stamp !== (await stampOfDatabases(context))) return false;
  else if (use !== 'unknown') await undoSwap(context, swap, undo.detail);
  return true;
}

/** Goes on with the swap of an interrupted restore as far as it can, or forgets it if it has changed nothing. */
export async function resumeSwap(context: BackupsContext, use: DatabaseUse): Promise<void> {
  const swap = context.record.commit;
  if (swap === undefined) return;
  if (use === 'not-opened') for (const { adapter } of context.listed) context.unopened.add(adapter);
  if (swap.undo && (await resumeUndo(context, swap, swap.undo, use))) return;

  const state = swap.staged === undefined ? 'done' : stateOfExchange(context, exchangeOf(swap));
  if (state === 'not-begun' || state === 'overtaken') {
    // Release 0.9, whose record lacks `others`, switched the key before it moved the first file.
    if (state === 'not-begun' && swap.others === undefined) await handKeyBack(context, swap);
    return context.update(() => ({ commit: undefined }));
  }
  if (state === 'half-done') await swapIn(context, swap);
  const placed = context.record.commit as DatabaseSwap;
  if (!needsTrial(context, placed)) await acceptSwap(context, placed);
  else if (use !== 'unknown') await repeatTrial(context, placed, use);
}
