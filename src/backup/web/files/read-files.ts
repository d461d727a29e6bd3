/** Reads many files through few streams, because opening a stream takes a browser longer than reading a photo. */
import type { ChosenFile } from './chosen.ts';
import { chunksOf } from './streams.ts';

/** A browser looks at all files of a stream before it reads the first. */
const FILES_PER_STREAM = 100;

/** A browser reads a chosen file only as long as it is unchanged. */
export class UnreadableFile extends Error {
  readonly path: string;

  constructor(path: string, cause: unknown) {
    super(path, { cause });
    this.path = path;
  }
}

/** Not every browser refuses to read a changed file. Another size would shift the content of the files after it. */
const resized = (): Error => new Error('the size of a file has changed since it was chosen');

/** Finds the file that a stream has failed on, which the stream's error does not name. */
async function findUnreadable(files: readonly ChosenFile[]): Promise<UnreadableFile | undefined> {
  for (const { path, file } of files) {
    if (file === undefined) continue;
    try {
      let bytes = 0;
      for await (const chunk of chunksOf(file.stream())) bytes += chunk.length;
      if (bytes !== file.size) throw resized();
    } catch (cause) {
      return new UnreadableFile(path, cause);
    }
  }
  return undefined;
}

export interface OpenFile extends ChosenFile {
  /** Read it to its end before you ask for the next file. */
  readonly content: AsyncIterable<Uint8Array>;
}

/** Yields each file with its content. @throws UnreadableFile if a file is gone or has changed */
export async function* readFiles(files: readonly ChosenFile[]): AsyncGenerator<OpenFile> {
  for (let first = 0; first < files.length; first += FILES_PER_STREAM)
    yield* readTogether(files.slice(first, first + FILES_PER_STREAM));
}

async function* readTogether(files: readonly ChosenFile[]): AsyncGenerator<OpenFile> {
  const chunks = chunksOf(new Blob(files.flatMap(({ file }) => file ?? [])).stream());
  const fail = async (error: unknown): Promise<never> => {
    throw (await findUnreadable(files)) ?? error;
  };
  let unread: Uint8Array = new Uint8Array(0);
  async function* take(bytes: number): AsyncGenerator<Uint8Array> {
    for (let left = bytes; left > 0;) {
      if (unread.length === 0) {
        const next = await chunks.next().catch(fail);
        if (next.done) return await fail(resized());
        unread = next.value;
      }
      const part = unread.subarray(0, left);
      unread = unread.subarray(part.length);
      left -= part.length;
      yield part;
    }
  }
  try {
    for (const chosen of files) yield { ...chosen, content: take(chosen.file?.size ?? 0) };
    if (unread.length > 0 || !(await chunks.next().catch(fail)).done) await fail(resized());
  } finally {
    await chunks.return(undefined);
  }
}
