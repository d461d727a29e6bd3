/** Computes the paths of the app's data and of the SDK's own files on the device. */
import { fail } from '#protocol/base';
import type { FileSystem } from '../../history/files/file-system.ts';
import { parentOf, unlessFailing } from '../../history/files/restore-files.ts';
import { baseNameOf } from '../../history/format/manifest.ts';
import type { Snapshot } from '../../history/snapshot.ts';
import type { BackupsOptions } from '../options.ts';

/**
 * The SDK's own folder, which backups exclude. It is in the app's folder, so that it moves and is deleted
 * with the data.
 */
export const OWN_FOLDER = '.holdfast-backups';

/** The file that holds the marks (lineage markers) of an app without a database. */
export const MARKS_FILE = '.holdfast-marks';

export const SIDECAR_SUFFIXES = ['-wal', '-journal', '-shm'];

/** One of the app's databases, or `MARKS_FILE`. A restore downloads these first. */
export interface DatabaseFile {
  /** The file's name in a snapshot. */
  readonly name: string;
  readonly path: string;
  /** True if it is outside the app's folder, and so may survive the folder's deletion. */
  readonly isOutside: boolean;
  /** Its volume, if it is in the app's folder. */
  readonly volume: string;
  /** The SDK's folder beside it. A rename cannot cross file systems, and a copy must not land on a memory card. */
  readonly ownFolder: string;
  /** The folder for temporary files, in `ownFolder`. */
  readonly temporary: string;
  /** The path of its copy during a backup. */
  readonly copy: string;
  /** The path of the file that lists the chunks of its last backup. */
  readonly chunkList: string;
}

/** What macOS, Windows, Linux desktops and network file systems put into folders, and remove again. */
const SYSTEM_FILE =
  /(^|\/)(\.DS_Store|\._[^/]*|\.localized|(eh)?Thumbs\.db|desktop\.ini|\.directory|\.(nfs|fuse_hidden)[0-9a-f]+)$|(^|\/)\.(Spotlight-V100|fseventsd|Trashes|TemporaryItems)(\/|$)/i;

/** Tells whether the system makes this file. It is backed up, but raises no alert. */
export const isSystemFile = (name: string): boolean => SYSTEM_FILE.test(name);

/** Turns a pattern of `exclude` or `rewrites` into a test of a file's name, which also matches all below a folder. */
function regExpOf(pattern: string): RegExp {
  const literals = pattern
    .replace(/\/$/, '')
    .split('*')
    .map((text) => text.replace(/[$()+.?[\]^{|}]/g, '\\$&'));
  return new RegExp(`${pattern.startsWith('*') ? '(^|/)' : '^'}${literals.join('[^/]*')}($|/)`);
}

/** Returns the path of the database that a log or a shared memory file belongs to. Any other path stays as it is. */
export function databaseOf(path: string): string {
  const suffix = SIDECAR_SUFFIXES.find((known) => path.endsWith(known)) ?? '';
  return path.slice(0, path.length - suffix.length);
}

/** Compares the files and not only their paths, because links and mounts give one file several paths. */
export function isSameFile(files: FileSystem, path: string, other: string): boolean {
  if (path === other) return true;
  const stampOf = (file: string): string | undefined => unlessFailing(() => files.stat(file).stamp);
  // Look at one file twice, because the app may write to it in between.
  const [before, found, after] = [path, other, path].map(stampOf);
  return Boolean(found) && (found === before || found === after);
}

export class Layout {
  readonly folder: string;
  /** The file that holds the marks (lineage markers): the first database, or `MARKS_FILE`. */
  readonly main: DatabaseFile;
  /** The main file, and then the app's other databases. */
  readonly databases: readonly DatabaseFile[];
  /** The folder that has the SDK's record. */
  readonly own: string;
  /**
   * The names of the folders that may each be on a separate disk: `''` for the app's folder, and then the links in
   * `followLinks`. A file is never renamed from one volume into another.
   */
  readonly volumes: readonly string[];
  readonly #excluded: readonly RegExp[];
  readonly #rewritten: readonly RegExp[];
  readonly #files: () => FileSystem;
  /** The paths under which the databases were found. A link gives one several. */
  readonly #databaseByPath: Map<string, DatabaseFile>;

  /** Takes absolute paths with `/` between their parts. */
  constructor(
    folder: string,
    [main = `${folder}/${MARKS_FILE}`, ...others]: readonly string[],
    {
      exclude = [],
      rewrites = [],
      followLinks = [],
    }: Pick<BackupsOptions, 'exclude' | 'rewrites' | 'followLinks'>,
    files: () => FileSystem,
  ) {
    this.folder = folder;
    this.own = `${folder}/${OWN_FOLDER}`;
    this.volumes = ['', ...new Set(followLinks.map((name) => name.replace(/\/$/, '')))].sort();
    this.main = this.#describe(main, '');
    this.databases = [this.main, ...others.map((path) => this.#describe(path, `-${baseNameOf(path)}`))];
    this.#excluded = exclude.map(regExpOf);
    this.#rewritten = rewrites.map(regExpOf);
    this.#files = files;
    this.#databaseByPath = new Map(this.databases.map((file) => [file.path, file]));
  }

  /** @param suffix tells the SDK's files for this database from those for the others */
  #describe(path: string, suffix: string): DatabaseFile {
    const isOutside = !path.startsWith(`${this.folder}/`);
    const name = isOutside ? baseNameOf(path) : path.slice(this.folder.length + 1);
    const volume = isOutside ? '' : this.volumeOf(name);
    const ownFolder = isOutside ? `${parentOf(path)}/${OWN_FOLDER}` : this.inVolume(volume, OWN_FOLDER);
    const temporary = `${ownFolder}/temporary`;
    return {
      name,
      path,
      isOutside,
      volume,
      ownFolder,
      temporary,
      copy: `${temporary}/copy${suffix}`,
      chunkList: `${this.own}/chunks${suffix}`,
    };
  }

  volumeOf(name: string): string {
    return this.volumes.filter((volume) => name.startsWith(`${volume}/`)).pop() ?? '';
  }

  /** Returns the path of an entry at the top of a volume. */
  inVolume(volume: string, entry: string): string {
    return this.pathOf(volume === '' ? entry : `${volume}/${entry}`);
  }

  /** Returns the path to which one restore moves a database. Its logs go beside it. */
  asidePathOf(file: DatabaseFile, id: string): string {
    const replaced = `${file.ownFolder}/replaced-${id}`;
    return file === this.main ? `${replaced}-database/main` : `${replaced}-files/${file.name}`;
  }

  /** Returns the folder for the other files of a volume that one restore replaces. */
  filesAsideFor(id: string, volume: string): string {
    return this.inVolume(volume, `${OWN_FOLDER}/replaced-${id}-files`);
  }

  /** Lists the folders in which one restore may have put anything but the main file, under its name in a snapshot. */
  asideFoldersFor(id: string): string[] {
    const outside = this.databases.slice(1).filter(({ isOutside }) => isOutside);
    return [
      ...this.volumes.map((volume) => this.filesAsideFor(id, volume)),
      ...outside.map((file) => parentOf(this.asidePathOf(file, id))),
    ];
  }

  /** Returns a database's name in a snapshot. A device with a link in its paths gives it no folder, and others do. */
  nameIn({ info, items }: Pick<Snapshot, 'info' | 'items'>, file: DatabaseFile): string {
    const { databaseName = '', otherDatabaseNames = [] } = info;
    const hasFileName = (name: string): boolean => baseNameOf(name) === baseNameOf(file.name);
    const recorded = [databaseName, ...otherDatabaseNames].find(hasFileName);
    if (recorded !== undefined || file === this.main || !file.isOutside) return recorded ?? file.name;
    // The app did not list it then, so it was stored as a plain file.
    const plain = items.find(({ name }) => hasFileName(name) && this.#databaseAt(this.pathOf(name)) === file);
    return plain?.name ?? file.name;
  }

  /** Tells whether backups leave this file out: by the app's wish, or because a database's copy has its content. */
  isExcluded(name: string): boolean {
    if (this.#isNameOfDatabase(name)) return false;
    if (this.#isNameOfDatabase(databaseOf(name))) return true;
    return this.databaseWith(this.pathOf(name)) !== undefined || this.matchesExclude(name);
  }

  /** Tells whether the app's option `exclude` leaves this file out. */
  matchesExclude(name: string): boolean {
    return !this.#isNameOfDatabase(name) && this.#excluded.some((pattern) => pattern.test(name));
  }

  /** Tells whether the app's option `rewrites` names this file. */
  isRewritten(name: string): boolean {
    return this.#rewritten.some((pattern) => pattern.test(name));
  }

  #isNameOfDatabase(name: string): boolean {
    return this.databases.some((file) => file.name === name);
  }

  /** Returns the database to which a path leads, or to whose log or shared memory. */
  databaseWith(path: string): DatabaseFile | undefined {
    return this.#databaseAt(path) ?? this.#databaseAt(databaseOf(path));
  }

  #databaseAt(path: string): DatabaseFile | undefined {
    const known = this.#databaseByPath.get(path);
    if (known !== undefined) return known;
    const found = this.databases.find(
      (file) =>
        file.isOutside && path.endsWith(`/${file.name}`) && isSameFile(this.#files(), file.path, path),
    );
    if (found !== undefined) this.#databaseByPath.set(path, found);
    return found;
  }

  /** Tells whether an item of a snapshot is one of the databases. */
  isDatabase(name: string): boolean {
    return this.#isNameOfDatabase(name) || this.#databaseAt(this.pathOf(name)) !== undefined;
  }

  pathOf(name: string): string {
    return `${this.folder}/${name}`;
  }

  /**
   * Returns the name that a path has in a snapshot.
   * @throws `configuration` for a path outside the folder
   */
  nameOf(path: string): string {
    const database = this.#databaseAt(path);
    if (database !== undefined) return database.name;
    if (!path.startsWith(`${this.folder}/`))
      fail('configuration', `${path} is not in the folder ${this.folder}`);
    return path.slice(this.folder.length + 1);
  }

  /** Tells whether the file at this path is backed up and restored as it is. */
  isPlainFile(path: string): boolean {
    const name = path.slice(this.folder.length + 1);
    return !this.databaseWith(path) && !`/${name}/`.includes(`/${OWN_FOLDER}/`) && !this.isExcluded(name);
  }
}
