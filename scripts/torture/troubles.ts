/**
 * Injects the faults ("troubles") of a torture run. The seed decides all of them, and all heal at the end, except for a
 * lost node. Several faults are active at the same time, but never two at one node.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Chance } from '../../test/simulation/random.ts';
import type { History } from './history.ts';
import { living, type Scene } from './scene.ts';

export interface Trouble {
  /** Its frequency, relative to the other faults in its table. */
  readonly weight: number;
  /** The nodes that the fault may hit, one at a time. If absent, it hits the network or a service. */
  readonly nodes?: (scene: Scene) => readonly number[];
  /** Hits all those nodes at once, except the ones that have another fault. */
  readonly all?: true;
  /** Tells after a while whether the fault took effect. By default it always does. */
  readonly happened?: (at: Pick<Struck, 'scene' | 'node'>) => boolean;
  readonly strike: (at: Struck) => Promise<Heal | undefined> | Heal;
}

export interface Struck {
  readonly scene: Scene;
  readonly chance: Chance;
  readonly history: History;
  readonly nodes: readonly number[];
  /** The first of the affected nodes. */
  readonly node: number;
  /** Reports that one of the nodes has recovered before the others. */
  readonly isWell: (node: number) => void;
  /** Waits for the duration of a fault, or until the run ends. */
  readonly lasts: () => Promise<void>;
  readonly stop: AbortSignal;
}

/** Ends the fault. */
type Heal = () => unknown;

export type Troubles = Readonly<Record<string, Trouble>>;

const PAUSE_MS = 2000;
const TROUBLE_MS = 4000;

/** The nodes that have a fault now. */
export type Busy = Set<number>;

export interface Making {
  readonly scene: Scene;
  readonly history: History;
  readonly chance: Chance;
  readonly busy: Busy;
}

/** Injects one fault after the other, until `stop`. Each kind comes once before any comes again. */
export async function trouble(table: Troubles, { scene, history, chance, busy }: Making, stop: AbortSignal): Promise<void> {
  const rest = (ms: number): Promise<void> => sleep(chance.below(2 * ms), undefined, { signal: stop }).catch(() => undefined);
  const free = ({ nodes }: Trouble): number[] => (nodes?.(scene) ?? []).filter((node) => !busy.has(node) && !scene.lost.has(node));
  // Once a node is lost, only one other may be down. More would leave no quorum.
  const mayHappen = (one: Trouble): boolean => one.nodes === undefined || (free(one).length > 0 && scene.lost.size * busy.size === 0);
  const seen = new Set<string>();
  while (!stop.aborted) {
    await rest(PAUSE_MS);
    noteCrashes({ scene, history, busy });
    const possible = Object.entries(table).filter(([, one]) => mayHappen(one));
    const unseen = possible.filter(([kind]) => !seen.has(kind));
    const choice = unseen.length > 0 ? unseen : possible;
    if (choice.length === 0) continue;
    const kind = chance.weighted(Object.fromEntries(choice.map(([name, { weight }]) => [name, weight])));
    seen.add(kind);
    const one = table[kind] as Trouble;
    const nodes = one.all || one.nodes === undefined ? free(one) : [chance.pick(free(one))];
    for (const node of nodes) busy.add(node);
    const line = { kind, nodes: nodes.join(' ') };
    history.write({ line: 'strikes', ...line });
    // Each node is released only once, because another fault may take it afterwards.
    const held = new Set(nodes);
    const isWell = (node: number): void => void (held.delete(node) && busy.delete(node));
    const lasts = (): Promise<void> => rest(TROUBLE_MS);
    const heal = await one.strike({ scene, chance, history, nodes, node: nodes[0] ?? 0, isWell, lasts, stop });
    history.write({ line: 'fault', ...line });
    if (heal !== undefined) {
      await lasts();
      const happened = one.happened?.({ scene, node: nodes[0] ?? 0 }) ?? true;
      await heal();
      history.write({ line: 'healed', ...line, happened });
      if (!happened) seen.delete(kind);
    }
    nodes.forEach(isWell);
  }
}

/** Records nodes that ended although they have no fault. The next fault would start them again, and hide that. */
export function noteCrashes({ scene, history, busy }: Omit<Making, 'chance'>): void {
  for (const node of living(scene)) {
    const why = busy.has(node) ? undefined : scene.fleet.whyEnded(node);
    if (why !== undefined) history.write({ line: 'dead', node, why: why.slice(-500) });
  }
}

/** Starts nodes that do not run. */
export async function start({ fleet }: Scene, history: History, ...nodes: readonly number[]): Promise<void> {
  // A process that is dying still counts as running, and then the first try only sees its end.
  const again = (node: number) => (error: { code?: string }) => (error.code === 'timeout' ? Promise.reject(error) : fleet.start(node));
  await Promise.all(nodes.map((node) => noting(history, node, fleet.start(node).catch(again(node)))));
}

/** Waits for a node to start. A slow node may be waiting for other faulty nodes. A node that exits is a finding. */
export async function noting(history: History, node: number, starting: Promise<unknown>): Promise<void> {
  await starting.catch((error: { code?: string; message: string }) => {
    history.write({ line: error.code === 'timeout' ? 'slow' : 'dead', node, why: error.message.slice(0, 500) });
  });
}
