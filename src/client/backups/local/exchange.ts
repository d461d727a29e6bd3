/**
 * Exchanges the app's closed databases for others: it moves the present ones aside, switches the app's key, and moves
 * the new ones in. So whatever is at the app's paths after a kill has the app's key. The main file leaves first and
 * arrives last, and the files alone show how far an exchange has come.
 */
import { LOG_SUFFIXES, parentOf } from '../../history/files/restore-files.ts';
import type { BackupsContext } from '../context.ts';
import type { IncomingDatabases, IncomingFile } from '../state/record.ts';
import { type DatabaseFile, SIDECAR_SUFFIXES } from './layout.ts';

export interface Exchange {
  readonly incoming: IncomingDatabases;
  /** The id under which the present databases go aside. */
  readonly asideId: string;
  /** Whether the main file had data, so that it must be found aside once the exchange is done. */
  readonly hadMain: boolean;
}

/** `overtaken`: the app has created or deleted a database since, so the exchange cannot be finished. */
export type ExchangeState = 'not-begun' | 'half-done' | 'done' | 'overtaken';

interface Move {
  readonly path: string;
  readonly aside: string;
  /** The incoming files, each with its destination. The database comes after its logs. */
  readonly arrivals: readonly { readonly from: string; readonly to: string }[];
}

function moveOf(
  { layout }: BackupsContext,
  file: DatabaseFile,
  { staged, logs = [] }: IncomingFile,
  asideId: string,
): Move {
  const suffixes = staged === undefined ? [] : [...logs, ''];
  return {
    path: file.path,
    aside: layout.asidePathOf(file, asideId),
    arrivals: suffixes.map((suffix) => ({ from: staged + suffix, to: file.path + suffix })),
  };
}

/** @returns the move of the main file first */
function movesOf(context: BackupsContext, { incoming, asideId }: Exchange): [Move, ...Move[]] {
  const { main, databases } = context.layout;
  const others = databases.flatMap((file) => {
    const found = incoming.others?.find(({ name }) => name === file.name);
    return found ? moveOf(context, file, found, asideId) : [];
  });
  return [moveOf(context, main, incoming, asideId), ...others];
}

const hasArrived = ({ files }: BackupsContext, { arrivals }: Move): boolean =>
  arrivals.length > 0 && arrivals.every(({ from }) => !files.find(from));

const hasAnyArrived = ({ files }: BackupsContext, moves: readonly Move[]): boolean =>
  moves.some(({ arrivals }) => arrivals.some(({ from }) => !files.find(from)));

export function stateOfExchange(context: BackupsContext, exchange: Exchange): ExchangeState {
  const exists = (path: string): boolean => context.files.find(path) !== undefined;
  const moves = movesOf(context, exchange);
  const [main] = moves;
  // Check the destination too, because another account's folder may share the temporary folder, and empty it.
  if (hasArrived(context, main))
    return exists(main.path) && (exists(main.aside) || !exchange.hadMain) ? 'done' : 'overtaken';

  const isCleared = hasAnyArrived(context, moves);
  if (!isCleared && !moves.some(({ aside }) => exists(aside))) return 'not-begun';
  const isMadeAnew = (move: Move): boolean =>
    exists(move.path) && !hasArrived(context, move) && (move === main || isCleared || exists(move.aside));
  return moves.some(isMadeAnew) ? 'overtaken' : 'half-done';
}

async function syncFoldersOf({ files }: BackupsContext, moves: readonly Move[]): Promise<void> {
  const folders = new Set(moves.flatMap(({ path, aside }) => [parentOf(path), parentOf(aside)]));
  for (const folder of folders) await files.syncFolder(folder);
}

async function moveAside({ files }: BackupsContext, { path, aside }: Move): Promise<void> {
  files.releaseDatabase?.(path);
  // Move the database before its logs, because it is not complete without them.
  for (const suffix of ['', ...LOG_SUFFIXES])
    if (files.find(path + suffix)?.bytes) await files.rename(path + suffix, aside + suffix);
  // Remove the empty files, and the shared memory, which SQLite would apply to the incoming file.
  for (const suffix of ['', ...SIDECAR_SUFFIXES]) if (files.find(path + suffix)) files.remove(path + suffix);
}

/** Runs an exchange that is `not-begun` or `half-done` to its end. */
export async function exchangeDatabases(
  context: BackupsContext,
  exchange: Exchange,
  switchKey: () => Promise<void>,
): Promise<void> {
  const { files } = context;
  const moves = movesOf(context, exchange);
  const folders = moves.flatMap(({ path, aside }) => [parentOf(path), parentOf(aside)]);
  for (const changed of folders.flatMap((folder) => files.makeFolders(folder)))
    await files.syncFolder(changed);
  if (!hasAnyArrived(context, moves)) for (const move of moves) await moveAside(context, move);
  await syncFoldersOf(context, moves);
  await switchKey();
  for (const { from, to } of [...moves].reverse().flatMap(({ arrivals }) => arrivals))
    if (files.find(from)) await files.rename(from, to);
  await syncFoldersOf(context, moves);
}

/** Takes back a `half-done` exchange after an error. Otherwise the app would open an empty database next. */
export async function abortExchange(
  context: BackupsContext,
  exchange: Exchange,
  switchKeyBack: () => Promise<void>,
): Promise<void> {
  const { files } = context;
  const moves = movesOf(context, exchange);
  for (const { from, to } of moves.flatMap(({ arrivals }) => [...arrivals].reverse()))
    if (!files.find(from)) await files.rename(to, from);
  await switchKeyBack();
  for (const { path, aside } of [...moves].reverse())
    for (const suffix of [...LOG_SUFFIXES, ''])
      if (files.find(aside + suffix)) await files.rename(aside + suffix, path + suffix);
  await syncFoldersOf(context, moves);
}

/** Describes a database that is at this path, with its logs, as the incoming file of an exchange. */
export function incomingAt({ files }: BackupsContext, path: string | undefined): IncomingFile {
  if (path === undefined || !files.find(path)) return { staged: undefined };
  return { staged: path, logs: LOG_SUFFIXES.filter((suffix) => files.find(path + suffix)) };
}
