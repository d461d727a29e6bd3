/** Lists the files that a person chose in the browser or dropped on the page, each with its path. */

export interface ChosenFile {
  readonly path: string;
  /** Undefined for an empty folder. A file field does not report those. */
  readonly file: File | undefined;
}

/**
 * Converts the files of an input field to chosen files.
 * @param files of a field; those of a folder name their path below it
 */
export function chosenFrom(files: Iterable<File>): readonly ChosenFile[] {
  return [...files].map((file) => ({ path: file.webkitRelativePath || file.name, file }));
}

/**
 * Lists all files below a folder.
 * @param folder of `showDirectoryPicker`
 */
export async function chosenFromFolder(
  folder: FileSystemDirectoryHandle,
  path = folder.name,
): Promise<readonly ChosenFile[]> {
  const found: (readonly ChosenFile[])[] = [];
  for await (const [name, inside] of folder) {
    const below = `${path}/${name}`;
    found.push(
      inside.kind === 'file'
        ? [{ path: below, file: await inside.getFile() }]
        : await chosenFromFolder(inside, below),
    );
  }
  return found.length > 0 ? found.flat() : [{ path, file: undefined }];
}

/** Folders that are dropped are read to the end. */
export async function chosenFromDrop(items: Iterable<DataTransferItem>): Promise<readonly ChosenFile[]> {
  // All entries at once: the list is empty after the first wait.
  const entries = [...items].map((item) => item.webkitGetAsEntry()).filter((entry) => entry !== null);
  return (await Promise.all(entries.map(filesIn))).flat();
}

async function filesIn(entry: FileSystemEntry): Promise<readonly ChosenFile[]> {
  if (entry.isFile) {
    const file = await new Promise<File>((resolve, reject) =>
      (entry as FileSystemFileEntry).file(resolve, reject),
    );
    return [{ path: entry.fullPath.slice(1), file }];
  }
  const reader = (entry as FileSystemDirectoryEntry).createReader();
  const found: ChosenFile[] = [];
  for (;;) {
    // A reader gives a hundred at a time, and nothing at the end.
    const next = await new Promise<FileSystemEntry[]>((resolve, reject) =>
      reader.readEntries(resolve, reject),
    );
    if (next.length === 0)
      return found.length > 0 ? found : [{ path: entry.fullPath.slice(1), file: undefined }];
    for (const inside of next) found.push(...(await filesIn(inside)));
  }
}

export const bytesIn = (chosen: readonly ChosenFile[]): number =>
  chosen.reduce((sum, { file }) => sum + (file?.size ?? 0), 0);

export const countFiles = (chosen: readonly ChosenFile[]): number => chosen.filter(({ file }) => file).length;
