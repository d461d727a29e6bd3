/**
 * Connections to a database that speaks PostgreSQL's protocol, and what its errors mean.
 *
 * Without a socket or an address of this machine, the connection needs TLS and a certificate that verifies.
 * (Attack: somebody on the network answers as the database, and the node forgets what it acknowledged.)
 */
import { getCACertificates, TLSSocket } from 'node:tls';
import { type Client, DatabaseError, Pool, type QueryResultRow, types } from 'pg';
import { readAuthorities, readSecret } from '#platform/system';
import { fail, HoldfastError } from '#protocol/base';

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

/**
 * Returns the CAs to trust: those in `caFile`, or else those of Node.js and of the system. By default Node.js
 * would ignore the CAs that the system's administrator has installed.
 */
const authoritiesOf = (caFile: string | undefined): string | string[] =>
  caFile === undefined
    ? [...getCACertificates('default'), ...getCACertificates('system')]
    : readAuthorities(caFile, 'database.caFile');

/**
 * Refuses a database with fsync turned off. It runs for each connection, because another server may answer
 * after an outage.
 * @throws `configuration`
 */
async function requireFsync(client: Client): Promise<void> {
  const { rows } = await client.query("SELECT current_setting('fsync', true) AS fsync");
  if (rows[0]?.fsync === 'off')
    fail('configuration', 'the database has "fsync" off, and may forget what it acknowledged: turn it on');
}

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
      // Pass `host` explicitly, because the driver passes it to TLS only if it is not an IP address.
      ssl: local && caFile === undefined ? false : { host, ca: authoritiesOf(caFile) },
      // CockroachDB's `integer` has 64 bits, which the driver would return as text. All our numbers are small.
      types: {
        getTypeParser: (oid: number) => (oid === types.builtins.INT8 ? Number : types.getTypeParser(oid)),
      },
      // Set a server-side statement timeout. Without it, a statement that this side gave up would keep its
      // connection at the server while it waits behind a commit that waits for a replica. The timeout does
      // not end that commit's own wait.
      onConnect: async (client) => {
        const { stream } = (client as Client).connection;
        if (stream instanceof TLSSocket)
          this.certificateEndsMs = Date.parse(stream.getPeerCertificate().valid_to);
        await client.query(`SET statement_timeout = ${STATEMENT_MS}`);
        await requireFsync(client as Client);
      },
      application_name: 'holdfast',
      max: CONNECTIONS_MAX,
      keepAlive: true,
      connectionTimeoutMillis: STATEMENT_MS,
      query_timeout: STATEMENT_MS,
    });
    // Ignore errors of idle connections. The next statement takes a new one.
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

/** SQLSTATE codes (PostgreSQL, appendix A). Poolers report their own trouble as XX000, which is no corruption. */
const CORRUPTED = ['XX001', 'XX002'];
const UNDEFINED_TABLE = '42P01';
const DISK_FULL = '53100';

/** Whether the statement wrote nothing for lack of space. */
export const isDiskFull = (error: unknown): boolean => codeOf(error) === DISK_FULL;

/**
 * Throws if retrying cannot help. Any other error may be transient, even a refused password, which poolers
 * report while they restart. After such an error it is unknown whether the statement wrote.
 * @throws `store-damaged` for corruption; `configuration` if the tables are gone; our own errors as they are
 */
export function throwIfPermanent(error: unknown): void {
  if (error instanceof HoldfastError) throw error;
  const sqlstate = codeOf(error) ?? 'none';
  const says = `the database of the store says "${messageOf(error)}"`;
  const next = 'Restore it from a backup, or have this node heal from the others over an empty database';
  if (CORRUPTED.includes(sqlstate))
    fail('store-damaged', `${says}: the database is damaged. ${next}`, { sqlstate });
  if (sqlstate === UNDEFINED_TABLE)
    fail('configuration', `${says}: it has lost the tables of the store. ${next}`, { sqlstate });
}

/** Describes a transient error. */
export function describeOutage(error: unknown): string {
  const message = messageOf(error);
  const hint = /(read|statement) timeout/.test(message) ? ' (does it wait for a synchronous replica?)' : '';
  const sqlstate = codeOf(error);
  return sqlstate === undefined
    ? `the database of the store does not answer: ${message}${hint}`
    : `the database of the store says "${message}" (SQLSTATE ${sqlstate})${hint}`;
}

/** If a name has several addresses, Node.js reports their errors together, without a message. */
function messageOf(error: unknown): string {
  if (error instanceof AggregateError) return error.errors.map(messageOf).join('; ');
  return error instanceof Error ? error.message : 'unknown';
}

/** The SQLSTATE of an error that the database sent. */
const codeOf = (error: unknown): string | undefined =>
  error instanceof DatabaseError ? error.code : undefined;
