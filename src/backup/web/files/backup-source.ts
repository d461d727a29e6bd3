/** Finds the versions of a backup among the files that a person chose. */
import { ARCHIVE_FILE } from '../../format/header.ts';
import { openDownload, type ReadableFile, readOnlyTarget, VERSION_FILES } from '../../storage/download.ts';
import { parseVersionName, UNDATED } from '../../storage/version-name.ts';
import { listVersions, type Version } from '../../storage/versions.ts';
import { UserError } from '../components/task.tsx';
import { texts } from '../texts.ts';
import type { ChosenFile } from './chosen.ts';
import { UnreadableFile } from './read-files.ts';
import { readable } from './streams.ts';

/** The first line of every age file. */
const AGE = 'age-encryption.org/v1\n';

/** The name of a download. A browser adds a number if it saves one twice. */
const DOWNLOAD = /^holdfast-.*\.tar$/;

/**
 * Finds the backup versions in the files that the user has chosen.
 * @param chosen a download, an archive alone, or the files of a folder
 * @returns the newest first
 * @throws UserError if that is no backup, before the person spends a guess for it
 */
export async function versionsIn(chosen: readonly ChosenFile[]): Promise<readonly Version[]> {
  const [first] = chosen;
  const [name = '', ...below] = first?.path.split('/') ?? [];
  const found = chosen.length === 1 && first?.file ? await inFile(first.file) : await inFolder(chosen);
  if (found.length > 0) return found;
  const isFolder = below.length > 0 || first?.file === undefined;
  throw new UserError(isFolder ? texts.restore.noneInFolder(name) : texts.restore.noBackup(name));
}

/** Opens a chosen file so that a failure to read it is not taken for damage. */
function openChosen(file: File): ReadableFile {
  const opened = readable(file);
  return {
    ...opened,
    async *read(from, to) {
      try {
        yield* opened.read(from, to);
      } catch (cause) {
        throw new UnreadableFile(file.name, cause);
      }
    },
  };
}

async function inFile(file: File): Promise<readonly Version[]> {
  const start = await file
    .slice(0, AGE.length)
    .text()
    .catch((cause: unknown) => {
      throw new UnreadableFile(file.name, cause);
    });
  if (start !== AGE) return openDownload(openChosen(file)).then(listVersions, () => []);
  return [
    { name: UNDATED, header: undefined, at: readOnlyTarget(new Map([[ARCHIVE_FILE, openChosen(file)]])) },
  ];
}

/** The person may have chosen one version, the folder of all, a folder above that, or a folder of downloads. */
async function inFolder(chosen: readonly ChosenFile[]): Promise<readonly Version[]> {
  const files = chosen.flatMap(({ path, file }) => {
    const [name = '', parent = ''] = path.split('/').toReversed();
    if (file === undefined || !VERSION_FILES.includes(name)) return [];
    return [[parseVersionName(parent) ? `${parent}/${name}` : name, openChosen(file)] as const];
  });
  const found = [...(await listVersions(readOnlyTarget(new Map(files))))];
  for (const { file } of chosen) if (file && DOWNLOAD.test(file.name)) found.push(...(await inFile(file)));
  return found.toSorted((a, b) => (b.startedMs ?? 0) - (a.startedMs ?? 0));
}
