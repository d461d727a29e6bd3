/**
 * A development fleet in a temporary folder, with real processes, SoftHSM and mutual TLS. Its tokens can also
 * be used while the nodes are stopped.
 */
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, watch, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createFleet } from '../../src/operator/dev/fleet/create.ts';
import { pidOf, start, stop } from '../../src/operator/dev/fleet/processes.ts';
import { startFleet, startMember, stopFleet } from '../../src/operator/dev/fleet/start.ts';
import { type FleetLayout, type Member, requireLayout } from '../../src/operator/local/layout.ts';
import type { Mode } from '../../src/operator/local/run.ts';
import { activeFleet, type EntryFleet, parseEntry } from '../../src/protocol/fleet/entry.ts';
import { closing, temporaryFolder } from './cleanup.ts';
import { sumOf } from './interleave.ts';
import { cpuSeconds, residentMiB } from './proc.ts';
import { logProgress } from './report.ts';

export interface Profile {
  readonly entryFile: string;
  /** Of a fleet with a log. */
  readonly rootFile?: string;
  readonly urls?: readonly string[];
  readonly caFile: string;
  readonly accounts: string;
  readonly tenant: string;
}

/** CPU seconds used so far. */
export interface Spent {
  readonly nodes: number;
  readonly accounts: number;
}

export interface Totals {
  readonly commits: number;
  /** Written to the store, and read from the feeds of peers. */
  readonly rowBytes: number;
  readonly feedBytes: number;
}

function devUp(main: string, folder: string, ...options: readonly string[]): void {
  execFileSync(process.execPath, [main, 'dev', 'up', '--dir', folder, ...options], { stdio: 'pipe' });
}

export const profiled = (member: Member, into: string): Member => ({
  ...member,
  environment: { ...member.environment, NODE_OPTIONS: `--cpu-prof --cpu-prof-dir=${into}` },
});

export class DevelopmentFleet {
  readonly folder: string;
  readonly module: string;
  readonly layout: FleetLayout;
  readonly profile: Profile;
  readonly #remove: () => Promise<void>;
  readonly #main: string | undefined;

  private constructor(folder: string, module: string, remove: () => Promise<void>, main?: string) {
    this.#main = main;
    this.folder = folder;
    this.module = module;
    this.layout = requireLayout(folder);
    this.profile = JSON.parse(readFileSync(join(folder, 'profile.json'), 'utf8')) as Profile;
    this.#remove = remove;
  }

  /** Only of a pinned fleet. */
  get fleet(): EntryFleet {
    return activeFleet(parseEntry(readFileSync(this.profile.entryFile, 'utf8')), { allowSimulated: true });
  }

  /**
   * Makes a fleet without starting it.
   * @param module PKCS#11 module with which the nodes open their tokens
   * @param settings further keys of each node's configuration
   * @param main a built program that makes and runs the fleet, in place of the sources
   * @param mode whether the sources make it with a log
   */
  static async make(
    size: number,
    module: string,
    settings: object = {},
    main?: string,
    mode: Mode = 'pinned',
  ): Promise<DevelopmentFleet> {
    logProgress(`making a fleet of ${size}`);
    const { folder, remove } = temporaryFolder();
    if (main === undefined) await createFleet(folder, size, () => undefined, mode);
    else {
      const down = closing(() => stopFleet(folder));
      devUp(main, folder, '--pinned', '--nodes', `${size}`);
      await down();
    }
    const fleet = new DevelopmentFleet(folder, module, remove, main);
    for (const { config } of fleet.layout.nodes) {
      const said = JSON.parse(readFileSync(config, 'utf8')) as { token: object; public: object };
      // All people of the bench have one address.
      said.public = { ...said.public, proxies: ['127.0.0.1'] };
      writeFileSync(config, JSON.stringify({ ...said, ...settings, token: { ...said.token, module } }));
    }
    return fleet;
  }

  /** @param profileInto folder for CPU profiles of the first node, one for each thread */
  async up(profileInto?: string): Promise<void> {
    this.down = closing(() => stopFleet(this.folder));
    logProgress('starting it');
    if (this.#main !== undefined) return devUp(this.#main, this.folder);
    const { nodes } = this.layout;
    for (const node of nodes) start(node);
    await startFleet(this.folder, { mode: 'pinned', report: () => undefined, say: () => undefined });
    const [first] = nodes;
    if (profileInto === undefined || first === undefined) return;
    await stop(first);
    await startMember(this.layout, profiled(first, profileInto));
  }

  down: () => Promise<void> = async () => undefined;

  async remove(): Promise<void> {
    await this.down();
    await this.#remove();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.remove();
  }

  spent(): Spent {
    const cpuOf = (members: readonly Member[]) =>
      members.reduce((sum, member) => sum + cpuSeconds(pidOf(member) ?? 0), 0);
    return { nodes: cpuOf(this.layout.nodes), accounts: cpuOf([this.layout.accounts]) };
  }

  residentMiB(): number[] {
    return this.layout.nodes.map((member) => residentMiB(pidOf(member) ?? 0));
  }

  /** Returns what the average node has counted so far. */
  async totals(): Promise<Totals> {
    const texts = await Promise.all(
      this.layout.nodes.map(async ({ metrics = '' }) => (await fetch(metrics)).text()),
    );
    const mean = (name: string) =>
      sumOf(texts, (text) => Number(new RegExp(`^holdfast_${name} (\\S+)`, 'm').exec(text)?.[1])) /
      texts.length;
    return {
      commits: mean('commit_sequence'),
      rowBytes: mean('store_written_bytes_total'),
      feedBytes: mean('catch_up_read_bytes_total'),
    };
  }

  /** Counts the objects that the first node's token creates. SoftHSM makes a new file for each. */
  watchObjects(): { made: () => number } {
    const tokens = join(this.layout.nodes[0]?.folder ?? '', 'tokens');
    const before = new Set(readdirSync(tokens).flatMap((token) => readdirSync(join(tokens, token))));
    const seen = new Set<string>();
    const watchers = readdirSync(tokens).map((token) =>
      watch(join(tokens, token), (_, name) => {
        if (name?.endsWith('.object') && !before.has(name)) seen.add(name);
      }),
    );
    return {
      made: () => {
        for (const watcher of watchers) watcher.close();
        return seen.size;
      },
    };
  }
}
