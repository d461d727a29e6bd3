/**
 * Asks all nodes of a fleet regularly, and keeps the answers for the operator's page. It reads only what
 * nodes publish: /ready, their metrics, their bundle, and their TLS certificate.
 *
 * Nodes do not serve this page themselves, because people need it most when a node is down.
 */

import { readiness } from '#protocol/api';
import type { Clock } from '#protocol/base';
import { DAY_MS } from '#protocol/base';
import type { EntryFleet, EntryNode } from '#protocol/fleet';
import { parse } from '#protocol/schema';
import { verifyP256 } from '#protocol/statements';
import { verifyBundle } from '#protocol/trust';
import { type Endpoint, pageUrl, readPage } from '../clients/node-pages.ts';
import { fetchCertificate, validityOf } from '../clients/tls-certificate.ts';
import { MetricSamples, type Metrics, parseMetrics, sumOf } from './metrics.ts';
import type { Expiry, NodeOverview, Overview } from './overview.ts';

export interface MonitorOptions {
  readonly fleet: EntryFleet;
  /** The address of each node's metrics, by its name. */
  readonly metrics: ReadonlyMap<string, Endpoint>;
  /** The text of the root.json that clients pin. Absent if clients pin the fleet's keys themselves. */
  readonly root?: string | undefined;
  /** Returns the answer, whatever its status. @throws if the node does not answer */
  readonly read: (url: string) => Promise<Answer>;
  readonly clock: Clock;
}

interface Answer {
  readonly status: number;
  readonly text: string;
}

interface NodeReport {
  readonly node: NodeOverview;
  readonly numbers?: Metrics;
}

/** A node's own numbers, from its metrics. */
interface NodeMetrics {
  readonly about: Partial<NodeOverview>;
  readonly numbers?: Metrics;
}

export class FleetMonitor {
  /** The measurement that each node last reported, by the node's name. */
  readonly measurements = new Map<string, string>();
  readonly #options: MonitorOptions;
  readonly #metrics = new MetricSamples();
  /** Each date as a node last showed it. Dates pass during an outage too. */
  readonly #endings = new Map<string, Expiry>();
  #overview: Overview | undefined;

  constructor(options: MonitorOptions) {
    this.#options = options;
  }

  /** The latest overview. Undefined until all nodes were asked once. */
  get overview(): Overview | undefined {
    return this.#overview;
  }

  async poll(): Promise<void> {
    const { fleet, clock } = this.#options;
    const [seen, keys, tls] = await Promise.all([
      Promise.all(fleet.nodes.map((node) => this.#pollNode(node))),
      this.#keys(),
      Promise.all(fleet.nodes.map(tlsExpiry)),
    ]);
    const takenMs = clock();
    const answered = seen.flatMap(({ node, numbers }) =>
      numbers === undefined ? [] : [[node.name, numbers] as const],
    );
    this.#metrics.add(takenMs, new Map(answered));
    this.#overview = {
      namespace: fleet.fleet.namespace,
      fleet: fleet.fleet.id,
      quorum: fleet.fleet.quorum,
      takenMs,
      nodes: seen.map(({ node }) => node),
      ...keys,
      endings: this.#withEarlierEndings([...keys.endings, ...tls.flat()], takenMs),
      samples: this.#metrics.samples,
      countedSinceMs: Math.min(this.#metrics.sinceMs, takenMs),
    };
  }

  #withEarlierEndings(shown: readonly Expiry[], nowMs: number): readonly Expiry[] {
    const idOf = ({ what, node }: Expiry) => `${what} ${node}`;
    const ids = shown.map(idOf);
    const earlier = [...this.#endings].flatMap(([id, ending]) => (ids.includes(id) ? [] : ending));
    for (const ending of shown) this.#endings.set(idOf(ending), { ...ending, lastSeenMs: nowMs });
    return [...shown, ...earlier];
  }

  async #pollNode({ name, region, operator, url }: EntryNode): Promise<NodeReport> {
    const node = { name, region, operator };
    try {
      // A node that is not ready answers 503 with the reason.
      const text = await this.#read(new URL('/ready', url).href, 503);
      const { ready, token, store, membership, inReach, ...rest } = parse(readiness, JSON.parse(text));
      this.measurements.set(name, rest.measurement);
      const troubles = rest.troubles && ((await this.#fetchTroubles(name)) ?? rest.troubles);
      const { about, ...measured } = await this.#measure(name);
      const state = {
        ready,
        token,
        membership,
        inReach,
        ...(store === false && { store }),
        ...(troubles && { troubles }),
      };
      return { node: { ...node, ...state, ...about }, ...measured };
    } catch (error) {
      const troubles = await this.#fetchTroubles(name);
      return { node: { ...node, ready: false, silent: reasonOf(error), ...(troubles && { troubles }) } };
    }
  }

  /**
   * Fetches a node's troubles from its metrics listener, which gives more detail than the public one, and needs
   * neither TLS nor the token.
   */
  async #fetchTroubles(name: string): Promise<readonly string[] | undefined> {
    const endpoint = this.#options.metrics.get(name);
    if (endpoint === undefined) return undefined;
    // Ignore errors: the troubles are only details, so a proxy's error page must not hide the node's state.
    return this.#readPage(endpoint, '/ready', 503)
      .then((text) => parse(readiness, JSON.parse(text)).troubles)
      .catch(() => undefined);
  }

  async #measure(name: string): Promise<NodeMetrics> {
    const endpoint = this.#options.metrics.get(name);
    if (endpoint === undefined) return { about: {} };
    try {
      const numbers = parseMetrics(await this.#readPage(endpoint, '/metrics'));
      return { about: counts(numbers), numbers };
    } catch (error) {
      return { about: { metricsFault: reasonOf(error) } };
    }
  }

  async #readPage(endpoint: Endpoint, path: '/ready' | '/metrics', other?: number): Promise<string> {
    if (typeof endpoint !== 'string')
      return textOf(pageUrl(endpoint, path), await readPage(endpoint, path), other);
    return this.#read(path === '/metrics' ? endpoint : new URL(path, endpoint).href, other);
  }

  async #read(url: string, other?: number): Promise<string> {
    return textOf(url, await this.#options.read(url), other);
  }

  /** Returns the expiry dates in the bundle of the first node that serves one. */
  async #keys(): Promise<BundleExpiries> {
    const { fleet, root, clock } = this.#options;
    if (root === undefined) return { endings: [] };
    for (const { url } of fleet.nodes) {
      const bundle = await this.#read(new URL('/v1/bundle', url).href).catch(() => undefined);
      if (bundle !== undefined) return bundleExpiries(bundle, root, clock());
    }
    return { endings: [], keysFault: 'no node serves the bundle of the keys' };
  }
}

/**
 * Returns the body of an answer.
 * @param other another status that is accepted besides 200
 * @throws for every other status
 */
function textOf(url: string, { status, text }: Answer, other = 200): string {
  if (status !== 200 && status !== other) throw new Error(`${url} answers with status ${status}`);
  return text;
}

const reasonOf = (error: unknown): string => (error instanceof Error ? error.message : 'unknown');

function counts(numbers: Metrics): Partial<NodeOverview> {
  const metric = (name: string) => numbers.get(`holdfast_${name}`) ?? 0;
  return {
    hasRoom: metric('token_has_room') === 1,
    slots: metric('slots'),
    waiting: metric('waiting_calls'),
    behind: sumOf(numbers, 'holdfast_peer_changes_behind'),
  };
}

async function tlsExpiry({ name, url }: EntryNode): Promise<readonly Expiry[]> {
  const shown = await fetchCertificate(url).catch(() => undefined);
  return shown === undefined ? [] : [{ what: 'tls', node: name, ...validityOf(shown) }];
}

// Says when the cosignatures, the entry and the roots of the nodes' bundle expire, so that somebody renews
// them.

interface BundleExpiries {
  readonly endings: readonly Expiry[];
  readonly keysFault?: string;
}

/**
 * Finds when the parts of a bundle expire.
 * @param bundle the bundle, as a node serves it
 * @param root the text of the root.json that clients pin
 */
function bundleExpiries(bundle: string, root: string, nowMs: number): BundleExpiries {
  // Accept simulated tokens, because the operator knows whether this is a development fleet.
  const policy = { minCosigners: 1, allowSimulated: true };
  const { checks, unverified } = verifyBundle(bundle, {
    roots: root,
    policy,
    nowMs,
    purpose: { kind: 'register' },
    verify: verifyP256,
  });
  const failed = checks.find(({ result }) => result === 'failed');
  const { oldest, max } = checks.find(({ name }) => name === 'freshness')?.evidence ?? {};
  const { entry, roots } = unverified;
  return {
    endings: [
      ...(typeof oldest === 'string'
        ? [{ what: 'cosignatures' as const, atMs: Date.parse(oldest) + Number(max) * DAY_MS }]
        : []),
      ...(entry === undefined ? [] : [{ what: 'entry' as const, atMs: entry.validUntil }]),
      ...(roots === undefined ? [] : [{ what: 'root' as const, atMs: roots.expires }]),
    ],
    ...(failed && { keysFault: `${failed.name}: ${failed.message}` }),
  };
}
