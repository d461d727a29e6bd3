/** Real cores in one process, each with a spare. */
import { rmSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { vi } from 'vitest';
import { openToken } from '../../../src/hsm/pkcs11/token.ts';
import { certifySpare } from '../../../src/hsm/provisioning/certify-spare.ts';
import { drillSnapshot, type SnapshotDrill } from '../../../src/hsm/provisioning/drill-snapshot.ts';
import { snapshotHandlers } from '../../../src/node/core/socket/serve.ts';
import type { Timing } from '../../../src/node/core/time.ts';
import { KnownSpares } from '../../../src/node/server/replication/spares.ts';
import type { SnapshotNode } from '../../../src/operator/fleet-snapshots/client.ts';
import { type Taken, takeSnapshot } from '../../../src/operator/fleet-snapshots/take.ts';
import { fastVerify } from '../../../src/platform/openssl/verify.ts';
import { NO_ID, toBase64url } from '../../../src/protocol/base/bytes.ts';
import {
  type Incarnation,
  type Succession,
  verifySuccession,
} from '../../../src/protocol/codec/succession.ts';
import { type FleetEntry, makeEntry } from '../../../src/protocol/fleet/entry.ts';
import type { Fleet } from '../../../src/protocol/fleet/fleet.ts';
import { TestFleet } from '../fleet.ts';

export const SITES = [0, 1, 2];
/** By incarnation. */
export const LABELS = ['node', 'spare', 'second', 'third'];
const TOKEN = { model: 'SoftHSM v2', class: 'host', simulated: true } as const;

export async function untilVoting(at: TestFleet, sites: readonly number[]): Promise<void> {
  for (const site of sites)
    await vi.waitUntil(async () => (await at.service(site).health()).membership === 'voting', 60_000);
}

export type FleetOptions = NonNullable<Parameters<typeof TestFleet.make>[0]>;

export class SparedFleet {
  readonly first: TestFleet;
  readonly entry: FleetEntry;
  readonly file: string;
  readonly spares: KnownSpares;
  /** By site: its first token and its spares. */
  readonly tokens: (readonly Incarnation[])[] = [];
  /** The sites that copy their shares for their spares. */
  readonly copying = new Set<number>();

  readonly #successions: Succession[] = [];

  private constructor(first: TestFleet) {
    this.first = first;
    this.entry = entryOf({ node: first.fleet });
    this.file = join(first.state.folder, 'snapshot');
    this.spares = new KnownSpares(first.fleet, fastVerify(), first.state.folder);
  }

  static async make(
    size = SITES.length,
    intervals: Partial<Timing> = {},
    sparesPerSite = 1,
    { spares = [], ...options }: FleetOptions = {},
  ): Promise<SparedFleet> {
    const timing = { answerLingerMs: 200, recordLingerMs: 200, ...intervals };
    const sites = Array.from({ length: size }, (_, site) => site);
    const first = await TestFleet.make({
      size,
      quorum: (size + 1) / 2,
      ...options,
      timing: { ...timing, ...options.timing },
      spares: [
        ...spares,
        ...sites.flatMap((site) => LABELS.slice(1, 1 + sparesPerSite).map((label) => `${label}-${site}`)),
      ],
    });
    const made = new SparedFleet(first);
    first.partsOf = async (site) => ({
      spares: made.spares,
      spare: () => (made.copying.has(site) ? made.tokens[site]![0]!.spare : undefined),
    });
    for (const site of sites) {
      await made.addSpare(site);
      await first.stop(site);
      await first.start(site);
    }
    await untilVoting(first, sites);
    return made;
  }

  /** The site's latest token must be running. */
  async addSpare(site: number): Promise<void> {
    const { first } = this;
    const before =
      this.#successions[site] ?? verifySuccession(first.fleet, first.idOf(site), [], fastVerify());
    const config = first.config(`${LABELS[before.incarnations.length]}-${site}`);
    const { identityKey, sealingKey, close } = await openToken({ ...config, workers: 1 });
    await close();
    const own = { sign: first.token(site).sign, sealing: 'aes-cbc' } as const;
    this.#successions[site] = await certifySpare(before, own, { identityKey, sealingKey, token: TOKEN });
    this.tokens[site] = this.#successions[site].incarnations;
  }

  /** From now on nodes and depositors know of the spares. */
  announceSpares(): void {
    this.spares.learn(this.tokens.map((tokens) => tokens.at(-2)!.spare!.signed));
  }

  node(site: number, at = this.first): SnapshotNode {
    const handlers = snapshotHandlers(() => at.core(site));
    return {
      url: `node-${site}`,
      call: async (op, body) =>
        handlers[op as keyof typeof handlers]({ ...body, spares: this.spares.statements } as never) as never,
    };
  }

  take(sites = SITES): Promise<Taken> {
    rmSync(this.file, { force: true });
    return takeSnapshot(
      this.entry,
      this.entry.fleets[0]!,
      sites.map((site) => this.node(site)),
      this.file,
    );
  }

  async drill(label: string): Promise<SnapshotDrill> {
    const file = await open(this.file);
    return drillSnapshot(this.first.config(label), file.readLines()).finally(() => file.close());
  }
}

/** @param fleets by the name of their hosts. The last one is active, and the others retire. */
export function entryOf(fleets: Readonly<Record<string, Fleet>>): FleetEntry {
  const since = '2026-01-01T00:00:00Z';
  const all = Object.entries(fleets);
  return makeEntry({
    namespace: all[0]![1].namespace,
    sequence: 1,
    previous: NO_ID,
    validFrom: since,
    validUntil: '2027-01-01T00:00:00Z',
    fleets: all.map(([host, { id, quorum, threshold, nodes }], age) => ({
      state: age === all.length - 1 ? 'active' : 'retiring',
      since,
      id,
      quorum,
      threshold,
      nodes: nodes.map((node, site) => ({
        id: node.id,
        name: `${host}-${site}`,
        region: `region ${site}`,
        operator: `operator ${site}`,
        identityKey: toBase64url(node.identityKey),
        sealingKey: toBase64url(node.sealingKey),
        token: TOKEN,
        url: `https://${host}-${site}.example`,
      })),
      measurements: [],
      evidence: [],
    })),
  });
}
