/** Runs the programs of an appliance, each as its own user, and keeps their last output. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, chownSync, existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import type { CeremonyToken } from '#hsm/provisioning';
import { LOW_MEMORY_ENVIRONMENT, LOW_MEMORY_FLAGS } from '#node/release';
import { writeAtomically } from '#platform/system';
import type { Id, Secret } from '#protocol/base';
import type { NodeEvent } from '../agent/agent.ts';
import { tokenIn } from '../agent/custody-driver.ts';
import { watchReadiness } from '../agent/readiness.ts';
import type { Slot } from '../custody/state.ts';
import { type Image, moduleFor, PORTS, SETTINGS_FOLDER, TOKEN_FOLDER, USERS } from '../image/image.ts';
import {
  CORE_FOLDER,
  confinedConfig,
  foldersOf,
  SERVER_FOLDER,
  type Settings,
} from '../settings/settings.ts';
import { Terminal } from './terminal.ts';
import { openTokenDisk } from './token-disk.ts';

export const QUOTES_SOCKET = '/run/quotes';
/** Only the core may connect. */
export const ANCHOR_SOCKET = '/run/anchor';
const MAIN = '/opt/holdfast/src/cli/main.js';
const CONFIG = join(SETTINGS_FOLDER, 'node.json');
const LINES_MAX = 5_000;
const AGAIN_MS = 5_000;
const EXIT_PIN_REFUSED = 7;

/** Writing to `process.stdout` would block the agent until the serial port has sent each line. */
const serialPort = new Terminal('/proc/self/fd/1');

type Part = 'core' | 'server';

export class Services {
  readonly lines: string[] = [];
  readonly #image: Image;
  readonly #measurement: Id;
  /** Where the token is stored, if it is in TPM custody. */
  #storage: Slot['storage'] | undefined;
  #running: { readonly stop: AbortController; readonly ended: Promise<unknown> } | undefined;
  #clock: ChildProcess | undefined;

  constructor(image: Image, measurement: Id) {
    this.#image = image;
    this.#measurement = measurement;
    // Set owners and modes at each boot, because the operator can change them on the disk.
    ownFolder(CORE_FOLDER, USERS.core, 0o700);
    ownFolder(SERVER_FOLDER, USERS.server, 0o700);
    ownFolder('/run/holdfast', USERS.core, 0o750);
    ownFolder(SETTINGS_FOLDER, 0, 0o750);
    ownTokenFolder();
  }

  log(from: string, line: string): void {
    const entry = `${new Date().toISOString()} ${from}: ${line.slice(0, 4096)}`;
    if (this.lines.push(entry) > LINES_MAX) this.lines.shift();
    serialPort.write(`${entry}\n`);
  }

  /** Writes the settings to an in-memory folder, so that the disk cannot change them after they were checked. */
  apply(settings: Settings, storage: Slot['storage'] | undefined): void {
    this.#storage = storage;
    const config = confinedConfig(settings, moduleFor(this.#image, storage));
    const files = { ...settings.files, 'node.json': JSON.stringify(config) };
    for (const [name, content] of Object.entries(files))
      writeAtomically(join(SETTINGS_FOLDER, name), content, { isPublic: true });
    for (const name of readdirSync(SETTINGS_FOLDER))
      if (!Object.hasOwn(files, name)) rmSync(join(SETTINGS_FOLDER, name));
    this.#clock?.kill();
    const servers = settings.timeServers.map((server) => `pool ${server} iburst`);
    if (servers.length === 0) return;
    const rules = [
      ...servers,
      'makestep 1 3',
      'cmdport 0',
      'bindcmdaddress /',
      `pidfile /run/clock-${Date.now()}`,
    ];
    this.#clock = this.#logged('clock', spawn('chronyd', ['-d', '-u', 'nobody', ...rules]));
  }

  async openDisk(key: string, isNew: boolean): Promise<void> {
    await openTokenDisk(key, isNew);
    ownTokenFolder();
  }

  /** Opens the token as the core's user, so that the core can read the files that it creates. */
  token(slot: Slot, pin: string): CeremonyToken {
    return tokenIn(moduleFor(this.#image, slot.storage), slot, pin, { uid: USERS.core, gid: USERS.group });
  }

  /**
   * Installs the files of SoftHSM tokens. It skips a token that exists, because overwriting would roll its counters
   * back.
   */
  addTokens(files: Readonly<Record<string, string>>): void {
    const tokens = join(CORE_FOLDER, 'tokens');
    const staged = join(CORE_FOLDER, 'tokens.new');
    ownFolder(tokens, USERS.core, 0o700);
    rmSync(staged, { recursive: true, force: true });
    for (const [path, base64] of Object.entries(files)) {
      ownFolder(join(staged, dirname(path)), USERS.core, 0o700);
      writeAtomically(join(staged, path), Buffer.from(base64, 'base64'));
      chownSync(join(staged, path), USERS.core, USERS.group);
    }
    for (const token of new Set(Object.keys(files).map(dirname)))
      if (!existsSync(join(tokens, token))) renameSync(join(staged, token), join(tokens, token));
    rmSync(staged, { recursive: true, force: true });
  }

  /** Creates the marker file that makes the server or the core run a repair at its next start. */
  requestRepair(repair: 'heal' | 'resync', settings: Settings): void {
    const { core, server } = foldersOf(settings);
    const [folder, name, user] =
      repair === 'heal' ? [server, 'healing', USERS.server] : [core, 'resync', USERS.core];
    ownFolder(folder, user, 0o700);
    writeAtomically(join(folder, name), '', { isPublic: true });
  }

  startNode(pin: Secret<string>, report: (event: NodeEvent) => void): void {
    const stop = new AbortController();
    const { signal } = stop;
    const keep = async (part: Part): Promise<void> => {
      while (!signal.aborted) {
        const child = this.#spawn(part, ['node', part, '--config', CONFIG]);
        this.#logged(part, child, (line) => {
          if (part === 'core' && /^core of \S+: the token is open$/.test(line)) report('open');
        });
        child.stdin?.on('error', () => undefined).end(part === 'core' ? `${pin.reveal()}\n` : '');
        const end = () => child.kill();
        signal.addEventListener('abort', end);
        const [code] = await once(child, 'exit');
        signal.removeEventListener('abort', end);
        if (part === 'core' && code === EXIT_PIN_REFUSED) return report('refused');
        await pause(AGAIN_MS, undefined, { signal }).catch(() => undefined);
      }
    };
    this.#running = {
      stop,
      ended: Promise.all([keep('core'), keep('server'), watchReadiness(PORTS.metrics, report, signal)]),
    };
  }

  async stopNode(): Promise<void> {
    this.#running?.stop.abort();
    await this.#running?.ended;
  }

  /** @returns the JSON of `holdfast doctor` for each part */
  async doctor(): Promise<string[]> {
    const reports: string[] = [];
    for (const part of ['core', 'server'] as const) {
      const { stdout, stderr } = this.#spawn(part, [
        'doctor',
        CONFIG,
        '--part',
        part,
        '--release',
        '/none',
        '--json',
      ]);
      stderr?.on('data', (line) => this.log('doctor', String(line)));
      reports.push(stdout ? await text(stdout) : '');
    }
    return reports;
  }

  #spawn(part: Part, args: readonly string[]): ChildProcess {
    const { environment } = moduleFor(this.#image, this.#storage);
    const anchor = this.#storage && { HOLDFAST_ANCHOR: ANCHOR_SOCKET };
    const own = part === 'core' ? { ...environment, ...anchor } : { HOLDFAST_QUOTES: QUOTES_SOCKET };
    const node = [process.execPath, ...process.execArgv, ...LOW_MEMORY_FLAGS, MAIN];
    return spawn('sh', ['-c', 'umask 077; exec setpriv --no-new-privs "$@"', part, ...node, ...args], {
      uid: USERS[part],
      gid: USERS.group,
      cwd: '/',
      env: { PATH: '/bin', ...LOW_MEMORY_ENVIRONMENT, ...own, HOLDFAST_MEASUREMENT: this.#measurement },
    });
  }

  #logged(name: string, child: ChildProcess, onLine?: (line: string) => void): ChildProcess {
    for (const input of [child.stdout, child.stderr])
      if (input)
        createInterface({ input }).on('line', (line) => {
          this.log(name, line);
          onLine?.(line);
        });
    return child;
  }
}

function ownTokenFolder(): void {
  for (const folder of [TOKEN_FOLDER, join(TOKEN_FOLDER, 'tokens')]) ownFolder(folder, USERS.core, 0o700);
}

function ownFolder(folder: string, user: number, mode: number): void {
  mkdirSync(folder, { recursive: true });
  chownSync(folder, user, USERS.group);
  chmodSync(folder, mode);
}
