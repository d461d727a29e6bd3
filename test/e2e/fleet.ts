/**
 * A real fleet for one test file, in a temporary folder and on free ports, as `holdfast dev up` makes it. It
 * is removed with that folder. Nodes are processes with SoftHSM tokens and mutual TLS. Tests kill them with
 * SIGKILL.
 */
import { execFile } from 'node:child_process';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Secret } from '#protocol/base';
import { parseEntry } from '#protocol/fleet';
import { KDF_MIN } from '#protocol/registration';
import type { FleetEntry } from '../../src/client/index.ts';
import { nativeArgon2id } from '../../src/client/platforms/node/argon2id.ts';
import { fetchWith } from '../../src/client/platforms/node/index.ts';
import { memoryPendingStore } from '../../src/client/vault/device-state/pending-store.ts';
import { generateClientKey } from '../../src/client/vault/login/client-key.ts';
import { DEFAULT_POLICY, type VaultClientOptions } from '../../src/client/vault/low-level/options.ts';
import { PasskeyClient } from '../../src/client/vault/passkeys/passkey-client.ts';
import type { ConfigFile } from '../../src/node/core/config/config.ts';
import { logTail, pidOf, stop } from '../../src/operator/dev/fleet/processes.ts';
import { startFleet, startMember, stopFleet } from '../../src/operator/dev/fleet/start.ts';
import { type FleetStatus, fleetStatus } from '../../src/operator/dev/fleet/status.ts';
import { type FleetLayout, type Member, memberOf, requireLayout } from '../../src/operator/local/layout.ts';
import { verifyEd25519WithOpenSsl } from '../../src/platform/openssl/ed25519.ts';
import { multiplyWithOpenSsl } from '../../src/platform/openssl/multiply.ts';
import { fastVerify } from '../../src/platform/openssl/verify.ts';
import { clientKeyJwk } from '../../src/protocol/registration/client-key.ts';
import { newFleet } from '../ceremonies.ts';
import { useNodeOptions } from '../quick-start.ts';

// As the CLI does.
multiplyWithOpenSsl();
verifyEd25519WithOpenSsl();
useNodeOptions('quick');

export interface Profile {
  readonly caFile: string;
  readonly accounts: string;
  readonly tenant: string;
}

export type Config = Readonly<Record<string, unknown>>;

/** Changes what the only tenant of a node decides. */
export function withTenant(config: Config, changed: Partial<ConfigFile['tenants'][number]>): Config {
  const [tenant] = config['tenants'] as ConfigFile['tenants'];
  return { ...config, tenants: [{ ...tenant, ...changed }] };
}

/**
 * Lets a node wait for all others, so that the number of answers does not depend on how busy this machine is.
 */
export function waitingForAll(config: Config): Config {
  return {
    ...config,
    timing: { ...(config['timing'] as Config), answerLingerMs: 10_000, recordLingerMs: 10_000 },
  };
}

/** Saves CPU time. A node asks the others for changes every two seconds, and each session has a thread. */
export function economical(config: Config): Config {
  if (!('token' in config && process.env['VITEST']) || process.env['HOLDFAST_LONG'] === '1') return config;
  return {
    ...config,
    tokenSessions: 1,
    timing: { ...(config['timing'] as Config), catchUpIntervalMs: 5000 },
  };
}

/** A test machine may be so busy that a node would take it for overload. */
function patient(config: Config): Config {
  if (!('token' in config && process.env['VITEST'])) return config;
  return { ...config, public: { ...(config['public'] as Config), latencyTargetMs: 120_000 } };
}

const configFile = (folder: string, name: string): string =>
  join(folder, name, name === 'accounts' ? 'accounts.json' : 'node.json');
const readConfig = (folder: string, name: string): Config =>
  JSON.parse(readFileSync(configFile(folder, name), 'utf8')) as Config;

const entryIn = (folder: string): string => join(folder, 'fleet-entry.json');
function configureIn(folder: string, name: string, change: (config: Config) => Config): void {
  writeFileSync(configFile(folder, name), JSON.stringify(change(readConfig(folder, name))));
}

export class TestFleet {
  readonly folder: string;
  readonly entry: FleetEntry;
  readonly profile: Profile;
  readonly #layout: FleetLayout;
  readonly #web: ReturnType<typeof fetchWith>;
  readonly #slain = new Set<number>();

  private constructor(folder: string) {
    this.folder = folder;
    this.#layout = requireLayout(folder);
    this.profile = JSON.parse(readFileSync(join(folder, 'profile.json'), 'utf8')) as Profile;
    this.entry = parseEntry(readFileSync(entryIn(folder), 'utf8'));
    this.#web = fetchWith(readFileSync(this.profile.caFile, 'utf8'));
  }

  /**
   * @param configure changes the configuration of a program, `accounts` or `node-1` and so on. The fleet's
   *   entry is in the folder by then.
   * @param mode over the air it also has a witness and a cosigner, and takes longer to start
   */
  static async up(
    nodes: 3 | 5 | 7,
    configure?: (name: string, config: Config, folder: string) => Config,
    mode: 'pinned' | 'over-the-air' = 'pinned',
  ): Promise<TestFleet> {
    const folder = mkdtempSync(join(tmpdir(), 'holdfast-e2e-'));
    try {
      await newFleet(folder, nodes, mode);
      for (const name of ['accounts', ...Array.from({ length: nodes }, (_, i) => `node-${i + 1}`)]) {
        configureIn(folder, name, (config) => patient(economical(config)));
        if (configure !== undefined) configureIn(folder, name, (config) => configure(name, config, folder));
      }
      await startFleet(folder, { mode, report: ignore, say: ignore });
      return new TestFleet(folder);
    } catch (error) {
      await removeFleet(folder);
      throw error;
    }
  }

  /** A fleet that `holdfast dev up` has made. */
  static at(folder: string): TestFleet {
    return new TestFleet(folder);
  }

  /**
   * Three fleets of three nodes as one service: one entry, and one account service, which is that of the
   * first.
   */
  static async service(): Promise<readonly TestFleet[]> {
    const folders = [0, 1, 2].map(() => mkdtempSync(join(tmpdir(), 'holdfast-e2e-')));
    try {
      for (const folder of folders) await newFleet(folder, 3);
      const [first, ...others] = folders.map(
        (folder) => JSON.parse(readFileSync(entryIn(folder), 'utf8')) as { fleets: unknown[] },
      );
      const entry = JSON.stringify({ ...first, fleets: [first, ...others].flatMap((one) => one?.fleets) });
      const { tenants } = readConfig(folders[0] ?? '', 'node-1');
      for (const folder of folders) {
        writeFileSync(entryIn(folder), entry);
        for (const node of ['node-1', 'node-2', 'node-3'])
          configureIn(folder, node, (config) => patient({ ...config, tenants }));
      }
      await Promise.all(
        folders.map((folder) => startFleet(folder, { mode: 'pinned', report: ignore, say: ignore })),
      );
      return folders.map((folder) => new TestFleet(folder));
    } catch (error) {
      await Promise.all(folders.map(removeFleet));
      throw error;
    }
  }

  async down(): Promise<void> {
    await this.#web.close();
    await removeFleet(this.folder);
  }

  /** The configuration as the program reads it. */
  config(name: string): Config {
    return readConfig(this.folder, name);
  }

  status(): Promise<FleetStatus> {
    return fleetStatus(this.#layout);
  }

  stop(...nodes: readonly number[]): Promise<unknown> {
    return Promise.all(nodes.map((node) => stop(this.#member(node))));
  }

  kill(...nodes: readonly number[]): Promise<unknown> {
    return Promise.all(nodes.map((node) => stop(this.#member(node), true)));
  }

  start(...nodes: readonly number[]): Promise<unknown> {
    return Promise.all(nodes.map((node) => this.#start(node)));
  }

  async #start(node: number): Promise<void> {
    // A killed process stays until its last write to the disk has ended.
    if (this.#slain.delete(node)) await stop(this.#member(node), true);
    await startMember(this.#layout, this.#member(node));
  }

  /** @returns the last lines of a node that does not run; undefined if it runs */
  whyEnded(node: number): string | undefined {
    return pidOf(this.#member(node)) === undefined ? logTail(this.#member(node)) : undefined;
  }

  /** Starts one program in another way than usual. */
  startAs(
    name: string,
    {
      environment = {},
      more = [],
    }: { environment?: Readonly<Record<string, string>>; more?: readonly string[] } = {},
  ) {
    const member = memberOf(this.#layout, name);
    return startMember(
      this.#layout,
      { ...member, environment: { ...member.environment, ...environment } },
      ...more,
    );
  }

  /** Stops the processes from running, without ending them, until `thaw`. */
  freeze(...nodes: readonly number[]): void {
    for (const node of nodes) process.kill(-this.#pid(node), 'SIGSTOP');
  }

  /** Kills at once and does not wait for the end, as `kill` does. Start the nodes again as usual. */
  killWithoutWaiting(...nodes: readonly number[]): void {
    for (const node of nodes) {
      this.#slain.add(node);
      process.kill(-this.#pid(node), 'SIGKILL');
    }
  }

  /** Resumes the nodes. Nodes that are not frozen, or not there, do no harm. */
  thaw(...nodes: readonly number[]): void {
    for (const node of nodes) {
      try {
        process.kill(-this.#pid(node), 'SIGCONT');
      } catch (error) {
        if (!['ESRCH', 'ENOENT'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
      }
    }
  }

  /** Starts a node from the sources in another folder. */
  startFrom(project: string, node: number): Promise<unknown> {
    return promisify(execFile)(process.execPath, [
      join(project, 'src/cli/main.ts'),
      'dev',
      'start',
      `node-${node}`,
      '--dir',
      this.folder,
    ]);
  }

  #member(node: number): Member {
    return memberOf(this.#layout, `node-${node}`);
  }

  #pid(node: number): number {
    return Number(readFileSync(join(this.folder, `node-${node}`, 'pid'), 'utf8'));
  }

  /** Copies a stopped node's token, store or `countersDir`. @returns what puts the copy back */
  snapshot(node: number, what: 'tokens' | 'data' | 'counters'): () => void {
    const live = join(this.folder, `node-${node}`, what);
    const copy = mkdtempSync(join(this.folder, `copy-${what}-`));
    cpSync(live, copy, { recursive: true });
    return () => {
      rmSync(live, { recursive: true });
      cpSync(copy, live, { recursive: true });
    };
  }

  /** Empties the objects in a stopped node's token. @returns what puts them back */
  damageToken(node: number): () => void {
    const back = this.snapshot(node, 'tokens');
    const tokens = join(this.folder, `node-${node}`, 'tokens');
    const files = readdirSync(tokens, { recursive: true, encoding: 'utf8' });
    // SoftHSM describes the token itself in the other one.
    for (const file of files.filter((name) => name.endsWith('.object') && !name.endsWith('token.object')))
      truncateSync(join(tokens, file));
    return back;
  }

  get fetch() {
    return this.#web.fetch;
  }

  /** A pass for a new client key. */
  async login(user: string) {
    const clientKey = await generateClientKey();
    const body = JSON.stringify({ user, clientKey: clientKeyJwk(clientKey.publicKey) });
    // On a busy machine, the service would close an idle connection at the moment at which it is used again.
    const headers = { 'content-type': 'application/json', connection: 'close' };
    const post = () => this.#web.fetch(`${this.profile.accounts}/login`, { method: 'POST', headers, body });
    const response = await post().catch(post);
    const { pass: accessToken } = (await response.json()) as { pass: string };
    return { clientKey, accessToken: new Secret(accessToken), tenant: this.profile.tenant };
  }

  /**
   * A device of this user, logged in, with a memory of its own.
   * @param first the node that it talks to first, from 0
   */
  async device(user: string, first = 0, changed: Partial<VaultClientOptions> = {}): Promise<PasskeyClient> {
    return new PasskeyClient({
      entry: this.entry,
      allowSimulated: true,
      ...(await this.login(user)),
      pendingStore: memoryPendingStore(),
      fetch: this.#web.fetch,
      first,
      argon2id: nativeArgon2id,
      verify: fastVerify(),
      ...changed,
    });
  }
}

/** Weak hardening and no waiting times, because these tests are about the fleet. */
export const QUICK = {
  kdf: KDF_MIN,
  policy: { ...DEFAULT_POLICY, coolingOffSeconds: 3600, graceSeconds: 0 },
};

function ignore(): void {}

function removeFleet(folder: string): Promise<unknown> {
  return stopFleet(folder).finally(() => rmSync(folder, { recursive: true, force: true }));
}
