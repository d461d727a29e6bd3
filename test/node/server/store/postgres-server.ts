/**
 * A PostgreSQL server for one test file, with Debian's binaries, in a temporary folder. It listens on a
 * socket there and on no port. It runs as an ordinary user, because it refuses to run as root, and ends with
 * the process that started it.
 * @needs postgres
 */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, globSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { Client } from 'pg';
import type { DatabaseAddress } from '../../../../src/node/server/store/postgres/database.ts';
import { freePorts } from '../../../../src/operator/local/ports.ts';

/** The version is that of the system's package. */
export const [POSTGRES_BIN = ''] = globSync('/usr/lib/postgresql/*/bin/initdb').sort().map(dirname);
const USER = 'holdfast';
/** A port is part of the socket's name. */
const PORT = 5432;
/** An owner loses its store if one write takes half of this. On a busy disk, a write takes seconds. */
const SILENCE_MS = 8_000;

const idOf = (flag: '-u' | '-g') => Number(execFileSync('id', [flag, 'postgres'], { encoding: 'utf8' }));
/** Debian's user for PostgreSQL, if this process is root. */
const [UID, GID] = process.getuid?.() === 0 ? [idOf('-u'), idOf('-g')] : [];
const asUser = UID === undefined ? [] : [`--reuid=${UID}`, `--regid=${GID}`, '--clear-groups'];

export class PostgresServer {
  readonly folder: string;
  #process: ChildProcess | undefined;
  #port = PORT;

  private constructor(folder: string) {
    this.folder = folder;
  }

  static async start(): Promise<PostgresServer> {
    const folder = mkdtempSync(join(tmpdir(), 'holdfast-postgres-'));
    if (UID !== undefined && GID !== undefined) chownSync(folder, UID, GID);
    const server = new PostgresServer(folder);
    server.#run([
      'initdb',
      '--no-sync',
      '--auth=trust',
      '--encoding=UTF8',
      '--locale=C',
      `--username=${USER}`,
      `--pgdata=${server.data}`,
    ]);
    await server.up();
    return server;
  }

  get data(): string {
    return join(this.folder, 'data');
  }

  /** Starts it again after `kill`. @param more further settings */
  async up(...more: readonly string[]): Promise<void> {
    const settings = [
      'listen_addresses=',
      `unix_socket_directories=${this.folder}`,
      'max_connections=200',
      'shared_buffers=16MB',
      ...more,
    ];
    const command = [
      join(POSTGRES_BIN, 'postgres'),
      '-D',
      this.data,
      '-p',
      `${this.#port}`,
      ...settings.flatMap((one) => ['-c', one]),
    ];
    // SIGQUIT ends all its processes at once.
    this.#process = spawn('setpriv', [...asUser, '--pdeathsig=QUIT', ...command], {
      cwd: this.folder,
      stdio: 'ignore',
    });
    for (let tries = 0; ; tries += 1) {
      try {
        await this.#query('postgres', 'SELECT 1');
        return;
      } catch (error) {
        if (tries > 600 || this.#process.exitCode !== null) throw error;
        await new Promise((resolve) => setTimeout(resolve, 50));
      }
    }
  }

  /** Restarts it with TLS on a port of the loopback interface. @returns that port */
  async listenWithTls({ cert, key }: { readonly cert: string; readonly key: string }): Promise<number> {
    await this.kill();
    for (const [name, pem] of Object.entries({ 'server.crt': cert, 'server.key': key })) {
      writeFileSync(join(this.data, name), pem, { mode: 0o600 });
      if (UID !== undefined && GID !== undefined) chownSync(join(this.data, name), UID, GID);
    }
    if (this.#port === PORT) this.#port = (await freePorts(1))[0] as number;
    await this.up('listen_addresses=127.0.0.2', 'ssl=on');
    return this.#port;
  }

  /** Ends it as a power cut does, except that the disk keeps what it was given. */
  async kill(): Promise<void> {
    const running = this.#process;
    if (running === undefined || running.exitCode !== null || running.signalCode !== null) return;
    const closed = once(running, 'close');
    running.kill('SIGQUIT');
    await closed;
  }

  /** Replaces the files of a killed server by a copy of them. */
  putBack(copy: string): void {
    rmSync(this.data, { recursive: true });
    execFileSync('cp', ['-a', copy, this.data]);
  }

  /** Makes an empty database. */
  async database(name: string, silenceMs = SILENCE_MS): Promise<DatabaseAddress> {
    await this.#query('postgres', `CREATE DATABASE ${name}`);
    return { host: this.folder, port: this.#port, name, user: USER, silenceMs };
  }

  /** Changes or reads a database behind the node's back. */
  query<Row extends Record<string, unknown>>(
    name: string,
    sql: string,
    values: readonly unknown[] = [],
  ): Promise<readonly Row[]> {
    return this.#query(name, sql, values) as Promise<readonly Row[]>;
  }

  async end(): Promise<void> {
    await this.kill();
    rmSync(this.folder, { recursive: true, force: true });
  }

  async #query(database: string, sql: string, values: readonly unknown[] = []): Promise<readonly unknown[]> {
    const client = new Client({ host: this.folder, port: this.#port, user: USER, database });
    try {
      await client.connect();
      return (await client.query(sql, [...values])).rows;
    } finally {
      await client.end();
    }
  }

  #run([program = '', ...more]: readonly string[]): void {
    execFileSync('setpriv', [...asUser, '--no-new-privs', join(POSTGRES_BIN, program), ...more], {
      cwd: this.folder,
      stdio: 'pipe',
    });
  }
}
