/** Turns the option `database` into a list of adapters, each with the absolute path of its file. */
import { fail } from '#protocol/base';
import { baseNameOf } from '../../history/format/manifest.ts';
import type { AppDatabase, BackupsOptions } from '../options.ts';

export interface ListedDatabase {
  readonly path: string;
  readonly adapter: AppDatabase;
  /** True if the app has only named the file, which is then reached through the connection of another database. */
  readonly isAttached: boolean;
}

/** The part of `BackupsPlatform` that knows paths. */
export interface PathFunctions {
  /** Makes a path absolute, with `/` between its parts and none at its end. */
  locate(path: string, base?: string): string;
  /** If the last part of the path is a link, returns its target. SQLite keeps its logs there. */
  resolveLink?(path: string): string;
  /** Tells whether the SDK can create a file at this path. By default it can. */
  readonly mayCreate?: ((path: string) => boolean) | undefined;
}

/** Removes `.` and `..` from an absolute path, because `Backups` compares paths as strings. */
export function withoutDots(path: string): string {
  const parts: string[] = [];
  for (const part of path.split(/\/+/)) {
    if (part === '..') parts.pop();
    else if (part !== '.') parts.push(part);
  }
  return parts.join('/');
}

/** @throws `configuration` for a database that could not be restored */
export function listDatabases(
  given: BackupsOptions['database'],
  folder: string,
  platform: PathFunctions,
): ListedDatabase[] {
  const listed: ListedDatabase[] = [];
  for (const entry of [given ?? []].flat()) {
    const isAttached = typeof entry === 'string';
    const located = platform.locate(isAttached ? entry : entry.path, folder);
    const path = platform.resolveLink?.(located) ?? located;
    if (platform.mayCreate?.(path) === false)
      fail(
        'configuration',
        `no restore could write ${path}: keep the database below the app's folder "files"`,
      );
    // Snapshots tell databases apart by their file names, because a link changes the rest of the path.
    if (listed.some((other) => baseNameOf(other.path) === baseNameOf(path)))
      fail('configuration', `"database" lists two files with the name ${baseNameOf(path)}`);
    const before = listed[listed.length - 1] as ListedDatabase;
    listed.push({ path, isAttached, adapter: isAttached ? attachedTo(before.adapter, path) : entry });
  }
  return listed;
}

function attachedTo(owner: AppDatabase, path: string): AppDatabase {
  return {
    path,
    withConnection: (use) => owner.withConnection(use),
    // It is closed together with its owner.
    whileClosed: (replace) => replace(),
  };
}
