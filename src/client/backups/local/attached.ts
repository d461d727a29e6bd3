/** Finds a database among the files that a connection has open, and attaches it for a moment if it is not there. */
import { fail } from '#protocol/base';
import type { FileSystem } from '../../history/files/file-system.ts';
import { asLiteral, type Connection, type Steps } from './connection.ts';
import { isSameFile } from './layout.ts';

const TEMPORARY_SCHEMA = 'holdfast_attached';

export interface OpenedFile {
  readonly schemaName: string;
  readonly path: string;
}

/** Lists the connection's own file first, and then the attached ones. */
export function* filesOpenedBy(connection: Connection): Steps<OpenedFile[]> {
  const rows = yield* connection.rows('PRAGMA database_list');
  return rows.map(([, schemaName = '', path = '']) => ({ schemaName, path }));
}

/** Refuses an adapter whose connection has another file than its `path` says. */
export function refuseOtherFile(opened: readonly OpenedFile[], path: string): never {
  return fail(
    'configuration',
    `the lent connection has opened ${JSON.stringify(opened[0]?.path)}, and not ${path}`,
  );
}

/**
 * Runs the work on the database at this path.
 * @param mayAttach whether to attach the file for the work, if the connection does not have it
 */
export function* onFile<T>(
  connection: Connection,
  {
    files,
    path,
    mayAttach,
  }: { readonly files: FileSystem; readonly path: string; readonly mayAttach: boolean },
  work: (connection: Connection) => Steps<T>,
): Steps<T> {
  const opened = yield* filesOpenedBy(connection);
  const found = opened.find((file) => isSameFile(files, path, file.path));
  if (found !== undefined) return yield* work(connection.forSchema(found.schemaName));
  if (!mayAttach) refuseOtherFile(opened, path);

  yield* connection.rows(`ATTACH ${asLiteral(path)} AS ${TEMPORARY_SCHEMA}`);
  try {
    return yield* work(connection.forSchema(TEMPORARY_SCHEMA));
  } finally {
    yield* connection.rows(`DETACH ${TEMPORARY_SCHEMA}`);
  }
}
