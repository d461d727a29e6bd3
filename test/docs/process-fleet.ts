/** A fleet of the production guide whose nodes are processes, which run from the generated folders. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, createWriteStream, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { expect } from 'vitest';
import { parse, stringify } from 'yaml';
import { collect, packRelease } from '../../src/node/release/archive.ts';
import { MAIN } from '../../src/operator/local/layout.ts';
import { freePorts } from '../../src/operator/local/ports.ts';
import { FACTS, layOut } from '../node/release/small.ts';
import { QUICK_START } from '../quick-start.ts';
import { Machine, pathWithCommand, Room } from './machines.ts';
import { codeBlocks } from './pages.ts';

export const PATIENT = { timeout: 120_000, interval: 500 };
type Part = 'core' | 'server';

export class ProcessFleet extends Machine {
  readonly room = new Room();
  readonly names: readonly string[];
  /** The deployment file. `save` writes it. */
  file = parse(codeBlocks('docs/operate/production.md', 'yaml')[0]!);
  log = '';
  /** The nodes that run another release than the file names, with its measurement. */
  readonly measurements = new Map<string, string>();
  readonly #processes = new Map<string, ChildProcess>();

  constructor(home: string, numbers: readonly number[]) {
    super(home, home, pathWithCommand(home));
    this.names = numbers.map((number) => `node-${number}`);
  }

  at = (path: string): string => join(this.home, path);
  read = (path: string): string => readFileSync(this.at(path), 'utf8');
  onHost = (name: string, path = ''): string => join(this.home, '..', name, path);
  save = (): void => writeFileSync(this.at('holdfast.yaml'), stringify(this.file));

  get softHsms(): string {
    return this.names.map((name) => `--softhsm ${name}=${this.onHost(name)}`).join(' ');
  }

  async describe(issuer: string): Promise<void> {
    const { file } = this;
    const root = layOut(this.home);
    const release = packRelease(root, collect(root, { ...FACTS, version: '0.10.0' }));
    await pipeline(release, createWriteStream(this.at(file.release)));
    file.people.operator.key = (await this.type('holdfast ceremony key --out ada.key')).trim();
    file.people.observers[0].key = (await this.type('holdfast ceremony key --out bea.key')).trim();
    await this.type(
      'openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 900 -subj /CN=trial -keyout ca-key.pem -out ca.pem',
    );
    file.login.issuer = issuer;
    file.pages = 1;
    file.node = { tokenSessions: 1, timing: { rejoinIntervalMs: 1000, catchUpIntervalMs: 3000 } };
    await this.#describeSites();
  }

  /** Copies another fleet's folder, with new sites and these keys. */
  async describeAfter(first: ProcessFleet, keys: object): Promise<void> {
    for (const name of [first.file.release, 'ca.pem', 'ca-key.pem', 'ada.key', 'bea.key'])
      cpSync(first.at(name), this.at(name));
    this.file = { ...first.file, logged: undefined, ...keys };
    await this.#describeSites();
  }

  async #describeSites(): Promise<void> {
    const ports = await freePorts(3 * this.names.length);
    this.file.sites = this.names.map((name, i) => ({
      name,
      region: `region of ${name}`,
      url: `https://localhost:${ports[3 * i]}`,
      peer: `127.0.0.1:${ports[3 * i + 1]}`,
      metrics: `127.0.0.1:${ports[3 * i + 2]}`,
      token: { module: 'softhsm' },
      spare: { module: 'softhsm' },
      node: { public: { host: '127.0.0.1' }, peer: { host: '127.0.0.1' } },
    }));
    this.save();
  }

  /** Copies as install.sh does, and restarts these processes at one host after the other. */
  async install(parts: readonly Part[] = ['core', 'server'], names = this.names): Promise<void> {
    for (const name of names) {
      const wasRunning = this.#processes.has(`${name} core`);
      await this.stop([name], parts);
      this.#copy(name);
      for (const part of parts) this.#start(name, part);
      if (parts.includes('core')) await this.#unlock(name);
      if (wasRunning) await this.untilReady([name]);
    }
  }

  #copy(name: string): void {
    const host = (path = '') => this.onHost(name, path);
    const from = (path: string) => this.at(`hosts/${name}/${path}`);
    cpSync(from('etc'), host(), { recursive: true });
    cpSync(from('tls.pem'), host('tls.pem'));
    if (!existsSync(host('tokens'))) cpSync(from('softhsm'), host(), { recursive: true });
    writeFileSync(host('softhsm2.conf'), `directories.tokendir = ${host('tokens')}\n`);
    const config = readFileSync(host('node.json'), 'utf8');
    writeFileSync(host('node.json'), config.replace(/\/run\/holdfast|\/var\/lib/g, host()));
  }

  #start(name: string, part: Part): void {
    const env = {
      ...process.env,
      SOFTHSM2_CONF: this.onHost(name, 'softhsm2.conf'),
      HOLDFAST_MEASUREMENT:
        this.measurements.get(name) ?? JSON.parse(this.read('fleet-state.json')).measurements[0],
    };
    const args = ['node', part, '--config', this.onHost(name, 'node.json')];
    const child = spawn(process.execPath, [...QUICK_START, MAIN, ...args], { env });
    this.#processes.set(`${name} ${part}`, child);
    child.stderr.on('data', (text) => {
      this.log += text;
    });
  }

  async #unlock(name: string): Promise<void> {
    const socket = this.onHost(name, 'custodians');
    await expect.poll(() => existsSync(socket), PATIENT).toBe(true);
    await this.type(
      `holdfast custodian give --all --socket ${socket} --shares ${this.onHost(name)}`,
      this.room.inTurn(['Carl', 'Eve'], 'nodes'),
    );
  }

  async untilReady(names = this.names): Promise<void> {
    for (const name of names) {
      const { metrics } = this.file.sites[this.names.indexOf(name)];
      const state = async () => (await fetch(`http://${metrics}/ready`)).text();
      await expect.poll(state, PATIENT).toMatch(/^\{"ready":true.*"membership":"voting"/);
    }
  }

  async stop(names = this.names, parts: readonly Part[] = ['core', 'server']): Promise<void> {
    for (const key of names.flatMap((name) => parts.toReversed().map((part) => `${name} ${part}`))) {
      const child = this.#processes.get(key);
      if (child?.kill()) await once(child, 'exit');
      this.#processes.delete(key);
    }
  }

  async loseHosts(names = this.names): Promise<void> {
    await this.stop(names);
    for (const name of names) rmSync(this.onHost(name), { recursive: true });
  }
}
