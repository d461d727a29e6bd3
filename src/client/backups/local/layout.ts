/** Computes the paths of the app's data and of the SDK's own files on the device. */
import { fail } from '#protocol/base';
import type { FileSystem } from '../../history/files/file-system.ts';
import { parentOf, unlessFailing } from '../../history/files/restore-files.ts';
import type { SnapshotInfo } from '../../history/types.ts';
import type { BackupsOptions } from '../options.ts';

/**
 * The SDK's own folder, which backups exclude. It is in the app's folder, so that it moves and is deleted
 * with the data.
 */
const OWN_FOLDER = '.holdfast-backups';

/** The file that holds the marks (lineage markers) of an app without a database. */
export const MARKS_FILE = '.holdfast-marks';

export const SIDECAR_SUFFIXES = ['-wal', '-journal', '-shm'];

/** The file that holds the lineage markers: the database, or `MARKS_FILE`. A restore downloads it first. */
export interface MainFile {
  /** The file's name in a snapshot. */
  readonly name: string;
  readonly path: string;
}

/** Turns a pattern of the option `exclude` into a test of a file's name, which also matches all below a folder. */
function regExpOf(pattern: string): RegExp {
  const literals = pattern
    .replace(/\/$/, '')
    .split('*')
    .map((text) => text.replace(/[$()+.?[\]^{|}]/g, '\\$&'));
  return new RegExp(`${pattern.startsWith('*') ? '(^|/)' : '^'}${literals.join('[^/]*')}($|/)`);
}

const baseNameOf = (path: string): string => path.slice(path.lastIndexOf('/') + 1);

/** Returns the path of the database that a log or a shared memory file belongs to. Any other path stays as it is. */
export function databaseOf(path: string): string {
  const suffix = SIDECAR_SUFFIXES.find((known) => path.endsWith(known)) ?? '';
  return path.slice(0, path.length - suffix.length);
}

/** The part of `BackupsPlatform` that decides where files go. */
interface LayoutPlatform {
  readonly files: () => FileSystem;
  readonly isConfined?: boolean | undefined;
}

export class Layout {
  readonly folder: string;
  readonly main: MainFile;
  /** True if the database is outside the app's folder, and so may survive the folder's deletion. */
  readonly isMainOutside: boolean;
  /** The folder that has the SDK's record. */
  readonly own: string;
  /**
   * The folder for temporary files. It is beside the main file, because a rename cannot cross file systems,
   * and a copy must not land on a memory card.
   */
  readonly temporary: string;
  /** The path of the database's copy during a backup. */
  readonly copy: string;
  /** The path of the file that lists the chunks of the database's last backup. */
  readonly chunkList: string;
  /**
   * The names of the folders that may each be on a separate disk: `''` for the app's folder, and then the links in
   * `followLinks`. A file is never renamed from one volume into another.
   */
  readonly volumes: readonly string[];
  /** The volume of the main file, if the main file is in the app's folder. */
  readonly mainVolume: string;
  /** The SDK's folder beside the main file. */
  readonly #besideMain: string;
  readonly #excluded: readonly RegExp[];
  readonly #files: () => FileSystem;
  /** The paths under which the main file was found. A link gives it several. */
  readonly #mainPaths: Set<string>;

  /** Takes absolute paths with `/` between their parts. */
  constructor(
    folder: string,
    database: string | undefined,
    { exclude = [], followLinks = [] }: Pick<BackupsOptions, 'exclude' | 'followLinks'>,
    { files, isConfined }: LayoutPlatform,
  ) {
    const path = database ?? `${folder}/${MARKS_FILE}`;
    const root = path.startsWith(`${folder}/`) ? folder : parentOf(path);
    this.folder = folder;
    this.main = { name: path.slice(root.length + 1), path };
    this.isMainOutside = root !== folder;
    this.own = `${folder}/${OWN_FOLDER}`;
    this.volumes = ['', ...new Set(followLinks.map((name) => name.replace(/\/$/, '')))].sort();
    this.mainVolume = root === folder ? this.volumeOf(this.main.name) : '';
    this.#besideMain = root === folder ? this.inVolume(this.mainVolume, OWN_FOLDER) : `${root}/${OWN_FOLDER}`;
    this.temporary = `${this.#besideMain}/temporary`;
    this.copy = isConfined ? `${this.own}/copy` : `${this.temporary}/copy`;
    this.chunkList = `${this.own}/chunks`;
    this.#excluded = exclude.map(regExpOf);
    this.#files = files;
    this.#mainPaths = new Set([path]);
  }

  stagingFor(snapshot: string): string {
    return `${this.temporary}/${snapshot}`;
  }

  volumeOf(name: string): string {
    return this.volumes.filter((volume) => name.startsWith(`${volume}/`)).pop() ?? '';
  }

  /** Returns the path of an entry at the top of a volume. */
  inVolume(volume: string, entry: string): string {
    return this.pathOf(volume === '' ? entry : `${volume}/${entry}`);
  }

  /** Returns the folder for the main file that one restore replaces, and for its logs. */
  mainAsideFor(id: string): string {
    return `${this.#besideMain}/replaced-${id}-database`;
  }

  /** Returns the folder for the other files of a volume that one restore replaces. */
  filesAsideFor(id: string, volume: string): string {
    return this.inVolume(volume, `${OWN_FOLDER}/replaced-${id}-files`);
  }

  /** Returns the main file's name in a snapshot. A device with a link in its paths gives it no folder, and others do. */
  mainNameIn({ databaseName = '' }: SnapshotInfo): string {
    return baseNameOf(databaseName) === baseNameOf(this.main.name) ? databaseName : this.main.name;
  }

  /** Tells whether backups leave this file out: by the app's wish, or because the main file has its content. */
  isExcluded(name: string): boolean {
    if (name === this.main.name) return false;
    if (databaseOf(name) === this.main.name) return true;
    return this.isPartOfMain(this.pathOf(name)) || this.matchesExclude(name);
  }

  /** Tells whether the app's option `exclude` leaves this file out. */
  matchesExclude(name: string): boolean {
    return name !== this.main.name && this.#excluded.some((pattern) => pattern.test(name));
  }

  /** Tells whether a path leads to the main file, or to one of SQLite's files beside it. */
  isPartOfMain(path: string): boolean {
    return this.#isMain(path) || this.#isMain(databaseOf(path));
  }

  /** Compares the files and not only their paths, because Expo cannot resolve links. */
  #isMain(path: string): boolean {
    if (this.#mainPaths.has(path)) return true;
    if (!this.isMainOutside || baseNameOf(path) !== baseNameOf(this.main.path)) return false;
    const stampOf = (file: string): string | undefined => unlessFailing(() => this.#files().stat(file).stamp);
    // Look at the main file twice, because the app may write to it in between.
    const [before, found, after] = [this.main.path, path, this.main.path].map(stampOf);
    if (!found || (found !== before && found !== after)) return false;
    this.#mainPaths.add(path);
    return true;
  }

  pathOf(name: string): string {
    return `${this.folder}/${name}`;
  }

  /**
   * Returns the name that a path has in a snapshot.
   * @throws `configuration` for a path outside the folder
   */
  nameOf(path: string): string {
    if (this.#isMain(path)) return this.main.name;
    if (!path.startsWith(`${this.folder}/`))
      fail('configuration', `${path} is not in the folder ${this.folder}`);
    return path.slice(this.folder.length + 1);
  }

  /** Tells whether the file at this path is backed up and restored as it is. */
  isPlainFile(path: string): boolean {
    const name = path.slice(this.folder.length + 1);
    return !this.isPartOfMain(path) && !`/${name}/`.includes(`/${OWN_FOLDER}/`) && !this.isExcluded(name);
  }
}
