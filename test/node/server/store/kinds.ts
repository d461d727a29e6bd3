/** The databases that a node's store may be in. All pass the same tests. */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import type { Tables } from '../../../../src/node/core/store/tables.ts';
import type { DatabaseAddress } from '../../../../src/node/server/store/postgres/database.ts';
import { postgresTables } from '../../../../src/node/server/store/postgres/postgres.ts';
import { sqliteTables } from '../../../../src/node/server/store/sqlite.ts';
import { PostgresServer } from './postgres-server.ts';

/** Where a store is, as text for other processes. */
export type Site = { readonly folder: string } | { readonly database: DatabaseAddress };

export function openSite(site: Site): Promise<Tables> {
  if ('folder' in site) return sqliteTables(site.folder);
  return postgresTables(site.database, {
    standby: true,
    stop: new AbortController().signal,
    waits: () => undefined,
  });
}

export interface Kind {
  readonly name: string;
  /** Makes a place for an empty store. */
  site(): Promise<Site>;
  /** Changes or reads the rows behind the store's back, as an attacker or a bad disk does. */
  sql(
    site: Site,
    text: string,
    ...values: readonly (string | Uint8Array)[]
  ): Promise<readonly Record<string, unknown>[]>;
  /** SQL that says that another version made the store. */
  readonly otherVersion: string;
  readonly thisVersion: string;
  end(): Promise<void>;
}

export function sqliteKind(): Kind {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-store-'));
  let sites = 0;
  return {
    name: 'SQLite',
    site: async () => {
      sites += 1;
      const site = join(folder, `${sites}`);
      mkdirSync(site);
      return { folder: site };
    },
    sql: async (site, text, ...values) => {
      const database = new DatabaseSync(join('folder' in site ? site.folder : '', 'holdfast.db'));
      const rows = database.prepare(text).all(...values);
      database.close();
      return rows;
    },
    otherVersion: 'PRAGMA user_version = 7',
    thisVersion: 'PRAGMA user_version = 8',
    end: async () => rmSync(folder, { recursive: true }),
  };
}

export function postgresKind(): Kind {
  const server = PostgresServer.start();
  let sites = 0;
  return {
    name: 'PostgreSQL',
    site: async () => {
      sites += 1;
      return { database: await (await server).database(`store_${sites}`) };
    },
    sql: async (site, text, ...values) => {
      let place = 0;
      const numbered = text.replaceAll('?', () => {
        place += 1;
        return `$${place}`;
      });
      return (await server).query('database' in site ? site.database.name : '', numbered, values);
    },
    otherVersion: 'UPDATE store SET version = 99',
    thisVersion: 'UPDATE store SET version = 1',
    end: async () => (await server).end(),
  };
}
