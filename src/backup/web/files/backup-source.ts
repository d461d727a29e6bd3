/** Finds the versions of a backup among the files that a person chose. */
import { ARCHIVE_FILE } from '../../format/header.ts';
import { openDownload, readOnlyTarget, VERSION_FILES } from '../../storage/download.ts';
import { parseVersionName, UNDATED } from '../../storage/version-name.ts';
import { listVersions, type Version } from '../../storage/versions.ts';
import { UserError } from '../components/task.tsx';
import { texts } from '../texts.ts';
import type { ChosenFile } from './chosen.ts';
import { readable } from './streams.ts';

/** The first line of every age file. */
const AGE = 'age-encryption.org/v1\n';

/**
 * Finds the backup versions in the files that the user has chosen.
 * @param chosen a download, an archive alone, or the files of a folder
 * @returns the newest first
 * @throws UserError if that is no backup, before the person spends a guess for it
 */
export async function versionsIn(chosen: readonly ChosenFile[]): Promise<readonly Version[]> {
  const [first] = chosen;
  const found = chosen.length === 1 && first?.file ? await inFile(first.file) : await inFolder(chosen);
  if (found.length === 0) throw new UserError(texts.restore.noBackup(first?.path.split('/')[0] ?? ''));
  return found;
}

async function inFile(file: File): Promise<readonly Version[]> {
  if ((await file.slice(0, AGE.length).text()) !== AGE)
    return openDownload(readable(file)).then(listVersions, () => []);
  return [
    { name: UNDATED, header: undefined, at: readOnlyTarget(new Map([[ARCHIVE_FILE, readable(file)]])) },
  ];
}

/** The person may have chosen one version, the folder of all, or a folder above that. */
function inFolder(chosen: readonly ChosenFile[]): Promise<readonly Version[]> {
  const files = chosen.flatMap(({ path, file }) => {
    const [name = '', parent = ''] = path.split('/').toReversed();
    if (file === undefined || !VERSION_FILES.includes(name)) return [];
    return [[parseVersionName(parent) ? `${parent}/${name}` : name, readable(file)] as const];
  });
  return listVersions(readOnlyTarget(new Map(files)));
}
