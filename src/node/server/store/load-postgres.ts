/** Loads the driver for PostgreSQL only at a node that has a database. */
import type * as Postgres from './postgres/postgres.ts';

export const postgresTables: typeof Postgres.postgresTables = async (...args) =>
  (await import('./postgres/postgres.ts')).postgresTables(...args);

export const waitForDatabase: typeof Postgres.waitForDatabase = async (...args) =>
  (await import('./postgres/postgres.ts')).waitForDatabase(...args);
