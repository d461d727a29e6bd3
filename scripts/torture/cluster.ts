/**
 * A fleet of five real nodes, and everything around it that can break. One node keeps its records in
 * PostgreSQL, one on a small disk, and the others in folders. Nodes talk to each other through `Network`, and
 * to their tokens through a module that fails when it is told to.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseEntry } from '#protocol/fleet';
import type { FleetEntry } from '../../src/client/index.ts';
import { fetchWith, type Web } from '../../src/client/platforms/node/index.ts';
import { requireLayout } from '../../src/operator/local/layout.ts';
import { newerThan, nextEntry } from '../../test/backup/device/two-fleets.ts';
import { LAST_RELEASE } from '../../test/compat/releases.ts';
import { checkOut, isCommit } from '../../test/e2e/earlier-releases.ts';
import { type Config, TestFleet, withTenant } from '../../test/e2e/fleet.ts';
import { Shim } from '../../test/hsm/pkcs11/faults/shim.ts';
import { PostgresServer } from '../../test/node/server/store/postgres-server.ts';
import type { Chance } from '../../test/simulation/random.ts';
import { EventService } from './event-service.ts';
import { Network } from './network.ts';

const ANSWER_MS = 10_000;
const NODES = [1, 2, 3, 4, 5] as const;
/**
 * The delays between guesses (invariant 9). Owners who mistype meet the short ones. The long one exceeds the time
 * of a guess by so much that the judge notices if it is cut by half.
 */
export const DELAYS_MS = [0, 500, 500, 500, 500, 500, 2000] as const;

export interface Cluster {
  readonly fleet: TestFleet;
  /** A fleet to which people move. It gets no faults. */
  readonly newer: TestFleet;
  /** The entry with both fleets, for people who move. */
  readonly both: FleetEntry;
  /** Connects to both fleets. */
  readonly web: Pick<Web, 'fetch'>;
  /** Reads the TLS authorities again. A successor has a new one. */
  trustAgain(): void;
  readonly network: Network;
  readonly database: PostgresServer;
  readonly events: EventService;
  /** The folder of a small disk; undefined if this user may not mount one. */
  readonly disk: string | undefined;
  /** The folder of the latest release; undefined if git does not have it. */
  readonly earlier: string | undefined;
  readonly shims: ReadonlyMap<number, Shim>;
  readonly roles: Roles;
  /** The nodes that are lost for good. */
  readonly lost: Set<number>;
  down(): Promise<void>;
}

/** What may happen to which node. The protocol tolerates one token that forgets. */
export interface Roles {
  readonly forgets: number;
  readonly onDatabase: number;
  readonly onDisk: number;
  readonly inFolders: readonly number[];
}

/** @param allInFolders for a run that erases whole nodes */
export async function startCluster(
  chance: Chance,
  people: readonly string[],
  allInFolders: boolean,
): Promise<Cluster> {
  const [forgets = 0, onDatabase = 0, onDisk = 0, ...inFolders] = allInFolders
    ? [0, 0, 0, ...NODES]
    : chance.shuffled(NODES);
  const ends: (() => unknown)[] = [];
  const down = async (): Promise<void> => {
    for (const end of ends.splice(0).toReversed()) await end();
  };
  try {
    const disk = mountDisk();
    if (disk !== undefined) ends.push(() => unmount(disk));
    const earlier = getEarlier();
    const database = await PostgresServer.start();
    ends.push(() => database.end());
    const place = await database.database('node', 3_000);
    const network = await Network.between(NODES.map(nameOf), chance);
    ends.push(() => network.close());
    const events = await EventService.prepare(people);
    ends.push(() => events.end());
    const shims = new Map<number, Shim>();
    const configure = (name: string, config: Config, folder: string): Config => {
      const node = NODES.find((one) => nameOf(one) === name);
      if (node === undefined) return config;
      const shim = new Shim(join(folder, name));
      shims.set(node, shim);
      return {
        ...withTenant(config, {
          eventsUrl: events.url,
          guessDelaysMs: [...DELAYS_MS],
        }),
        token: { ...(config['token'] as object), module: shim.module },
        peers: network.through(name, config['peers'] as Record<string, string>),
        ...(node === onDatabase && { database: place }),
        ...(node === onDisk && disk !== undefined && { dataDir: disk }),
      };
    };
    const fleet = await TestFleet.up(5, configure, 'over-the-air');
    ends.push(() => fleet.down());
    events.start(fleet);
    const newer = await newerThan(fleet);
    ends.push(() => newer.down());
    const both = parseEntry(nextEntry(fleet.entry, newer.entry.line, 'retiring'));
    const connect = (): Web => {
      const made = fetchWith(
        [fleet, newer].map(({ profile }) => readFileSync(profile.caFile, 'utf8')).join('\n'),
      );
      ends.push(() => made.close());
      return made;
    };
    let web = connect();
    const roles = { forgets, onDatabase, onDisk, inFolders };
    return {
      fleet,
      newer,
      both,
      web: { fetch: (url, init) => web.fetch(url, init) },
      trustAgain: () => {
        web = connect();
      },
      network,
      database,
      events,
      disk,
      earlier,
      shims,
      roles,
      lost: new Set(),
      down,
    };
  } catch (error) {
    await down();
    throw error;
  }
}

export const nameOf = (node: number): string => `node-${node}`;

/** The nodes that are not lost for good. */
export const liveNodes = ({ lost }: Cluster): number[] => NODES.filter((node) => !lost.has(node));

/** @returns the node's metrics, and its time; undefined if it does not answer */
export async function metricsOf(
  { fleet }: Cluster,
  node: number,
  page = '/metrics',
): Promise<{ text: string; date: string } | undefined> {
  const { metrics = '' } = requireLayout(fleet.folder).nodes.find(({ name }) => name === nameOf(node)) ?? {};
  try {
    const answer = await fetch(new URL(page, metrics), { signal: AbortSignal.timeout(ANSWER_MS) });
    return { text: await answer.text(), date: answer.headers.get('date') ?? '' };
  } catch {
    return undefined;
  }
}

function getEarlier(): string | undefined {
  const { commit } = LAST_RELEASE;
  return isCommit(commit) ? checkOut(commit) : undefined;
}

function mountDisk(): string | undefined {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-torture-disk-'));
  try {
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=64m,mode=0700', 'tmpfs', folder], { stdio: 'ignore' });
    return folder;
  } catch {
    rmSync(folder, { recursive: true });
    return undefined;
  }
}

function unmount(disk: string): void {
  execFileSync('umount', [disk]);
  rmSync(disk, { recursive: true });
}
