/** Adds the app's databases to the origin private file system, each as one file at its path. */
import { databaseOf } from '../../../backups/local/layout.ts';
import type { FileInfo } from '../../../history/files/file-system.ts';
import { OpfsFiles } from './file-system.ts';
import type { HostedDatabase } from './hosted-database.ts';
import { errorOf } from './opfs.ts';

export class FilesWithDatabases extends OpfsFiles {
  readonly databases = new Map<string, HostedDatabase>();

  /** Tells whether this is a log of a database. Only SQLite handles those. */
  #isLog(path: string): boolean {
    return !this.databases.has(path) && this.databases.has(databaseOf(path));
  }

  override find(path: string): FileInfo | undefined {
    const database = this.databases.get(path);
    if (database !== undefined) return database.describe();
    return this.#isLog(path) ? undefined : super.find(path);
  }

  override async *read(path: string): AsyncGenerator<Uint8Array> {
    yield* this.databases.get(path)?.read() ?? super.read(path);
  }

  override copy(from: string, to: string): void | Promise<void> {
    const database = this.databases.get(from);
    return database ? database.copySync() : super.copy(from, to);
  }

  override async rename(from: string, to: string): Promise<void> {
    if (this.#isLog(to))
      throw errorOf('ENOTSUP', `${to}, because a browser cannot restore a database with its log`);
    const [leaving, replaced] = [this.databases.get(from), this.databases.get(to)];
    if (leaving !== undefined) return leaving.moveTo(to);
    return replaced ? replaced.replaceWith(from) : super.rename(from, to);
  }

  releaseDatabase(path: string): void {
    this.databases.get(path)?.release();
  }
}
