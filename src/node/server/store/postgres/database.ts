/**
 * Connections to a database that speaks PostgreSQL's protocol, and what its errors mean.
 *
 * Without a socket or an address of this machine, the connection needs TLS and a certificate that verifies.
 * (Attack: somebody on the network answers as the database, and the node forgets what it acknowledged.)
 */
import { getCACertificates, TLSSocket } from 'node:tls';
import { type Client, DatabaseError, Pool, type QueryResultRow, types } from 'pg';
import { readAuthorities, readSecret } from '#platform/system';
import { fail } from '#protocol/base';

export interface DatabaseAddress {
  /** A name or address, or the folder of a socket. */
  readonly host: string;
  readonly port: number;
  readonly name: string;
  readonly user: string;
  readonly passwordFile?: string | undefined;
  /** Authorities for the database's TLS certificate. By default those of the system and of Node.js. */
  readonly caFile?: string | undefined;
  /** How long an owner may be silent before another process takes the store. */
  readonly silenceMs: number;
}

const CONNECTIONS_MAX = 5;
/** Time for one statement. A connection that takes longer counts as lost. */
const STATEMENT_MS = 5_000;

/** Node.js alone would ignore the authorities that the system's administrator has installed. */
const authoritiesOf = (caFile: string | undefined): string | string[] =>
  caFile === undefined
    ? [...getCACertificates('default'), ...getCACertificates('system')]
    : readAuthorities(caFile, 'database.caFile');

export class Database {
  /** When the certificate of the latest connection expires; undefined without TLS. */
  certificateEndsMs: number | undefined;
  readonly #pool: Pool;

  constructor({ host, port, name, user, passwordFile, caFile }: DatabaseAddress) {
    const local = host.startsWith('/') || ['localhost', '127.0.0.1', '::1'].includes(host);
    this.#pool = new Pool({
      host,
      port,
      database: name,
      user,
      // Read for each connection, so that it can be changed while the node runs.
      ...(passwordFile !== undefined && {
        password: () => readSecret(passwordFile, 'database.passwordFile').trim(),
      }),
      // The driver names the host to TLS only if it is no address.
      ssl: local && caFile === undefined ? false : { host, ca: authoritiesOf(caFile) },
      // CockroachDB's `integer` has 64 bits, which the driver would return as text. All our numbers are small.
      types: {
        getTypeParser: (oid: number) => (oid === types.builtins.INT8 ? Number : types.getTypeParser(oid)),
      },
      // Without it, each statement that this side gave up would keep its connection at the server, as long as
      // it waits behind a commit that waits for a replica. It does not end that commit's own wait.
      onConnect: async (client) => {
        const { stream } = (client as Client).connection;
        if (stream instanceof TLSSocket)
          this.certificateEndsMs = Date.parse(stream.getPeerCertificate().valid_to);
        await client.query(`SET statement_timeout = ${STATEMENT_MS}`);
      },
      application_name: 'holdfast',
      max: CONNECTIONS_MAX,
      keepAlive: true,
      connectionTimeoutMillis: STATEMENT_MS,
      query_timeout: STATEMENT_MS,
    });
    // The next statement takes a new connection.
    this.#pool.on('error', () => undefined);
  }

  /** Runs one statement, which is a transaction of its own. */
  async run<Row extends QueryResultRow>(
    text: string,
    values: readonly unknown[] = [],
  ): Promise<readonly Row[]> {
    return (await this.#pool.query<Row>(text, [...values])).rows;
  }

  close(): Promise<void> {
    return this.#pool.end();
  }
}

/**
 * What an error says about its statement:
 *
 * - `full`: nothing was written, and a later one may succeed.
 * - `unavailable`: the database did not answer, or is starting, stopping or changing its primary. Nobody
 *   knows whether it wrote.
 * - `refused`: it will not succeed until somebody changes something.
 */
export type FailureKind = 'full' | 'unavailable' | 'refused';

/** SQLSTATE classes and codes of transient errors (PostgreSQL, appendix A). */
const TRANSIENT = /^(08|40|53|57)|^25006$/;
const DISK_FULL = '53100';

export function classifyError(error: unknown): FailureKind {
  const code = codeOf(error);
  if (code === DISK_FULL) return 'full';
  // An error without an SQLSTATE is a connection error.
  return code === undefined || TRANSIENT.test(code) ? 'unavailable' : 'refused';
}

/** Fails because the database refuses the node, or is damaged. */
export function throwDatabaseError(error: unknown): never {
  const code = codeOf(error) ?? 'none';
  const message = error instanceof Error ? error.message : 'unknown';
  // XX: data or an index is corrupted. 58: the disk of the database fails.
  const isDamaged = /^(XX|58)/.test(code);
  const next = isDamaged
    ? 'the database is damaged. Restore it from a backup, or have this node heal from the others over an empty database'
    : 'correct the database, or the key "database" of the configuration';
  return fail(
    isDamaged ? 'store-damaged' : 'configuration',
    `the database of the store says "${message}": ${next}`,
    { sqlstate: code },
  );
}

/** The SQLSTATE of an error that the database sent. */
const codeOf = (error: unknown): string | undefined =>
  error instanceof DatabaseError ? error.code : undefined;
