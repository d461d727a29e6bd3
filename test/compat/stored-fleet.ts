/**
 * Runs the fleet of a fixture (scripts/make-fixtures). Only its paths, its ports and settings that cost
 * CPU time are changed. The signed entry keeps the old addresses, so the connections of commands are forwarded. All
 * programs run at the time when the fixture was made, or a fixed time later, so nothing in it expires.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { globSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, vi } from 'vitest';
import { openTarget } from '../../src/backup/storage/open-target.ts';
import { listVersions } from '../../src/backup/storage/versions.ts';
import { inheritedEnvironment, MAIN, memberOf, requireLayout } from '../../src/operator/local/layout.ts';
import { freePorts } from '../../src/operator/local/ports.ts';
import type { Ran } from '../cli/holdfast.ts';
import { canReuseProcess, runInReusedProcess } from '../cli/runner.ts';
import { ownClock } from '../e2e/clock.ts';
import { economical } from '../e2e/fleet.ts';
import { end } from '../end.ts';
import { QUICK_START } from '../quick-start.ts';
import type { Program } from './deployed-hosts.ts';
import { type FleetPart, unpack } from './stored-fixtures.ts';

export const NODES = ['node-1', 'node-2', 'node-3'];
export const PASSCODE = '271828';

/**
 * A port, where a configuration names one. An issuer is a name, and part of each account's id. A witness's name and
 * a log's origin stay too: they have no scheme.
 */
const PORT = /(?<=ort": |127\.0\.0\.1:|localhost:)(?<!"issuer": "http:\/\/127\.0\.0\.1:|"localhost:)\d{4,5}/g;

const PORTS_PROGRAM = join(import.meta.dirname, 'stored-ports-program.ts');

interface StoredFleetOptions {
  readonly part?: FleetPart;
  /** A fleet that was made at about the same time: the commands of the new one reach both. */
  readonly other?: StoredFleet;
  /** How much later it runs, on a machine that has stayed on. The fixture must have the file `boot-id`. */
  readonly waitedSeconds?: number;
}

export class StoredFleet {
  readonly folder: string;
  readonly madeMs: number;
  readonly #version: string;
  readonly #ports = new Map<string, number>();
  readonly #running = new Map<string, ChildProcess>();
  /** The fleets that commands can reach, and the one whose time they have. */
  #beside: readonly StoredFleet[] = [this];
  #clock: Readonly<Record<string, string>> = {};
  #aheadMs = 0;
  #hasStayedOn = false;

  private constructor(version: string, part: FleetPart) {
    this.#version = version;
    this.folder = unpack(version, part);
    const made = this.readJson('made.json');
    this.madeMs = made.madeMs;
    this.edit(
      ['*/{device,backups}.json', 'fleet/profile.json', 'fleet/**/softhsm2.conf', 'fleet/*/node.json'],
      (text) => text.replaceAll(made.folder, this.folder),
    );
  }

  static async of(
    version: string,
    { part = 'fleet', other, waitedSeconds = 0 }: StoredFleetOptions = {},
  ): Promise<StoredFleet> {
    const fleet = new StoredFleet(version, part);
    await fleet.#movePorts();
    if (other !== undefined) fleet.#beside = [fleet, other];
    fleet.#hasStayedOn = waitedSeconds > 0;
    const startMs = Math.max(fleet.madeMs, other?.madeMs ?? 0) + 1000 * waitedSeconds;
    const aheadSeconds = Math.ceil((startMs - Date.now()) / 1000) + 10;
    for (const one of fleet.#beside) {
      one.#clock = ownClock(one.path('clock'), aheadSeconds).environment;
      one.#aheadMs = 1000 * aheadSeconds;
    }
    return fleet;
  }

  /** The time of the fleet's programs, for an SDK in this process. */
  readonly now = (): number => Date.now() + this.#aheadMs;

  /** The environment that gives a program this time. */
  get clock(): Readonly<Record<string, string>> {
    return this.#clock;
  }

  /** The environment that gives a command this time, and forwards its connections to the fleet's ports. */
  get commandEnvironment(): Readonly<Record<string, string>> {
    return { ...this.#clock, STORED_PORTS: this.#portPairs(), NODE_OPTIONS: `--import=${PORTS_PROGRAM}` };
  }

  #portPairs(): string {
    return JSON.stringify(this.#beside.flatMap((one) => [...one.#ports]));
  }

  /** Where an address of the fixture is now. */
  moved(address: string): URL {
    const url = new URL(address);
    const port = this.#ports.get(url.port);
    if (port === undefined) throw new Error(`no program of the fixture has port ${url.port}`);
    url.port = `${port}`;
    return url;
  }

  path(...names: readonly string[]): string {
    return join(this.folder, ...names);
  }

  read(name: string): string {
    return readFileSync(this.path(name), 'utf8');
  }

  readJson(name: string) {
    return JSON.parse(this.read(name));
  }

  edit(patterns: readonly string[], change: (text: string) => string): void {
    for (const name of globSync([...patterns], { cwd: this.folder }))
      writeFileSync(this.path(name), change(this.read(name)));
  }

  /**
   * Starts programs, and waits until they are ready. @param main of the release that runs them; by default
   * today's
   */
  start(names: readonly string[], main = MAIN): Promise<void> {
    return this.startPrograms(this.#members(names), main);
  }

  /** Starts nodes that cannot become ready before a restore, and waits until they answer. */
  startUnready(names: readonly string[]): Promise<void> {
    return this.startPrograms(this.#members(names), MAIN, () => true);
  }

  #members(names: readonly string[]): Program[] {
    return names.map((name) => memberOf(requireLayout(this.path('fleet')), name));
  }

  async startPrograms(
    programs: readonly Program[],
    main = MAIN,
    isUp = (status: number): boolean => status === 200,
  ): Promise<void> {
    const started = programs.map(({ name, command, environment }) => {
      const child = spawn(process.execPath, [...QUICK_START, main, ...command], {
        env: { ...inheritedEnvironment(), ...this.#clock, ...this.#uptime(), ...environment },
      });
      this.#running.set(name, child);
      return { child, output: outputOf(child) };
    });
    for (const [i, { child, output }] of started.entries()) {
      const isSettled = async () =>
        child.exitCode !== null || (await this.#statusAt(`${programs[i]?.ready}`).then(isUp, () => false));
      await vi.waitUntil(isSettled, { timeout: 280_000, interval: 300 });
      expect(child.exitCode, output.err).toBeNull();
    }
  }

  #uptime(): Readonly<Record<string, string>> {
    if (!this.#hasStayedOn) return {};
    const program = new URL('./stored-uptime-program.ts', import.meta.url);
    return { NODE_OPTIONS: `--import ${program}`, STORED_BOOT_ID: this.read('boot-id') };
  }

  async stop(names: readonly string[] = [...this.#running.keys()]): Promise<void> {
    await Promise.all(names.flatMap((name) => this.#running.get(name) ?? []).map((child) => end(child)));
  }

  async remove(): Promise<void> {
    await this.stop();
    rmSync(this.folder, { recursive: true });
  }

  /**
   * Runs today's command in the fixture's folder.
   * @param line its arguments, between spaces
   * @param secrets for the descriptors from 3 on
   * @param main of another release, to run its command instead
   */
  async holdfast(
    line: string,
    secrets: readonly string[] = [],
    environment: object = {},
    main = MAIN,
  ): Promise<Ran> {
    for (let tries = 1; ; tries += 1) {
      const ran = await this.#run(line, secrets, environment, main);
      // On a busy machine nodes answer late. The CLI then says to run it again, which costs no guess.
      if (ran.code !== 5 || !/in time|error: no-quorum: (too few|fewer)/.test(ran.err) || tries === 4)
        return ran;
    }
  }

  async #run(line: string, secrets: readonly string[], environment: object, main: string): Promise<Ran> {
    const nodeOptions = ['--import', PORTS_PROGRAM];
    const place = {
      cwd: this.folder,
      env: { ...inheritedEnvironment(), ...this.#clock, STORED_PORTS: this.#portPairs(), ...environment },
    };
    const words = line.split(' ');
    const args = words.map((word, i) => {
      const secret = words[i - 1]?.endsWith('-fd') ? secrets[Number(word) - 3] : undefined;
      return secret === undefined ? word : { secret: secret.trim() };
    });
    if (main === MAIN && canReuseProcess(args)) return runInReusedProcess(args, { ...place, nodeOptions });
    const child = spawn(process.execPath, [...QUICK_START, ...nodeOptions, main, ...words], {
      ...place,
      stdio: ['ignore', 'pipe', 'pipe', ...secrets.map(() => 'pipe' as const)],
    });
    for (const [i, secret] of secrets.entries())
      (child.stdio[3 + i] as NodeJS.WritableStream).on('error', () => {}).end(`${secret.trim()}\n`);
    const output = outputOf(child);
    const [code] = await once(child, 'close');
    return { code, ...output };
  }

  /** As `holdfast`, for a command that must succeed. */
  async succeeds(line: string, secrets: readonly string[] = []): Promise<Ran> {
    const ran = await this.holdfast(line, secrets);
    expect(ran.code, ran.err + ran.out).toBe(0);
    return ran;
  }

  async status(home: string): Promise<Record<string, unknown>> {
    return JSON.parse((await this.holdfast(`status --json --home ${home}`)).out);
  }

  /** Asks until no node is late. */
  statusOfAll(home: string): Promise<Record<string, unknown>> {
    const asked = async () => {
      const status = await this.status(home);
      return (status['silent'] as readonly string[]).length === 0 && status;
    };
    return vi.waitUntil(asked, { timeout: 200_000, interval: 500 });
  }

  /** Restores a backup of the fixture's files, and compares them. */
  async restores(line: string, secret: string): Promise<void> {
    rmSync(this.path('back'), { recursive: true, force: true });
    const newest = (await listVersions(openTarget(this.path(line.split(' ')[0] ?? ''))))[0];
    // Release 0.1 wrote no records, and neither do the devices that it set up.
    const naming = (await newest?.at.stat('record')) ? '' : ` --version ${newest?.name}`;
    await this.succeeds(`restore ${line}${naming} --to back`, [secret]);
    for (const name of ['a', 'sub/b', 'link'])
      expect(this.read(`back/${name}`)).toBe(this.read(`files/${name}`));
  }

  /** Gives these configurations the test's ports, and makes their nodes poll less often. */
  adapt(patterns: readonly string[]): void {
    this.edit(patterns, (text) => {
      const moved = text.replace(PORT, this.#movedPort).replace(/"intervalMs": 500\b/, '"intervalMs": 5000');
      const config = JSON.parse(moved);
      // Nodes of 0.1 run on their own release, which refuses these settings.
      const takesSettings = 'peers' in config && this.#version !== '0.1';
      return takesSettings ? JSON.stringify(economical(config), null, 2) : moved;
    });
  }

  readonly #movedPort = (port: string): string => `${this.#ports.get(port)}`;

  async #movePorts(): Promise<void> {
    const configurations = ['fleet/*/{node,accounts,witness}.json'];
    const named = new Set(
      globSync(configurations, { cwd: this.folder }).flatMap((name) => this.read(name).match(PORT) ?? []),
    );
    const free = await freePorts(named.size);
    for (const [i, port] of [...named].entries()) this.#ports.set(port, free[i] as number);
    this.adapt(configurations);
    this.edit(['*/device.json', 'fleet/profile.json'], (text) =>
      text.replace(/(?<="accounts": "http:\/\/127\.0\.0\.1:)\d+/, this.#movedPort),
    );
  }

  /** This process has today's time, so it cannot check the certificate. */
  async #statusAt(address: string): Promise<number> {
    const url = this.moved(address);
    const { get } = await (url.protocol === 'https:' ? import('node:https') : import('node:http'));
    const [answer] = await once(get(url, { agent: false, rejectUnauthorized: false }), 'response');
    return answer.resume().statusCode;
  }
}

function outputOf({ stdout, stderr }: ChildProcess): { out: string; err: string } {
  const output = { out: '', err: '' };
  stdout?.on('data', (chunk) => {
    output.out += chunk;
  });
  stderr?.on('data', (chunk) => {
    output.err += chunk;
  });
  return output;
}
