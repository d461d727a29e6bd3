/**
 * Saves files as downloads, where a page cannot write into folders. They wait in the browser's own disk
 * space, so that a large file is never in memory. Private windows and some browsers have no such space: there
 * they wait as blobs.
 */
import { writeFile } from './folders.ts';
import { coalesce } from './streams.ts';

const PREFIX = 'downloads-';

/** Keeps a stream until the page is closed. */
export type Stage = (content: AsyncIterable<Uint8Array>, signal: AbortSignal) => Promise<Blob>;

/**
 * Removes what closed pages have downloaded. (Attack: on a shared computer, restored files stay in the
 * browser's own disk space, where their owner does not see them.)
 */
export async function clearDownloads(): Promise<void> {
  const root = await navigator.storage.getDirectory();
  for await (const name of root.keys()) {
    if (!name.startsWith(PREFIX)) continue;
    await navigator.locks.request(
      name,
      { ifAvailable: true },
      (lock) => lock && root.removeEntry(name, { recursive: true }),
    );
  }
}

/** Finds out by trying, because some browsers have the functions and refuse them. */
export const openStage = (): Promise<Stage> => onDisk().catch(() => inBlobs);

/** A folder for each time, and a lock while this page is open: until then the browser may read the files. */
async function onDisk(): Promise<Stage> {
  const root = await navigator.storage.getDirectory();
  const name = `${PREFIX}${crypto.randomUUID()}`;
  await new Promise<void>((locked, failed) => {
    const hold = () => {
      locked();
      return new Promise(() => undefined);
    };
    navigator.locks.request(name, hold).catch(failed);
  });
  const folder = await root.getDirectoryHandle(name, { create: true });
  await (await (await folder.getFileHandle('probe', { create: true })).createWritable()).close();
  return async (content, signal) => {
    const file = crypto.randomUUID();
    await writeFile(folder, file, content, signal);
    return (await folder.getFileHandle(file)).getFile();
  };
}

const inBlobs: Stage = async (content, signal) => {
  const parts: Blob[] = [];
  for await (const chunk of coalesce(content)) {
    signal.throwIfAborted();
    parts.push(new Blob([chunk as Uint8Array<ArrayBuffer>]));
  }
  return new Blob(parts);
};

export interface Download {
  readonly name: string;
  /** Asks the browser to save the file once more. */
  readonly start: () => void;
}

/** Starts a download. The browser does not say whether it saves the file. */
export function downloadTar(name: string, parts: BlobPart[]): Download {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob(parts, { type: 'application/x-tar' }));
  link.download = name;
  link.click();
  return { name, start: () => link.click() };
}
