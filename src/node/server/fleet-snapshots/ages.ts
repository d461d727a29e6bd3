/**
 * Tracks when the operator last saved a snapshot, and last drilled each spare. Both use the snapshot's signed
 * time, so replaying an old report gains nothing. They count only for the sites' current spares.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Gauge, type Registry } from 'prom-client';
import { writeAtomically } from '#platform/system';
import { decodeText } from '#protocol/api';
import { fail, type Id } from '#protocol/base';
import type { Fleet } from '#protocol/fleet';
import { type SnapshotPart, verifySnapshot } from '#protocol/fleet-snapshots';
import * as v from '#protocol/schema';
import { keyId, type Signed, tryVerify, type Verify, verifySigned } from '#protocol/statements';
import { type JobReport, jobReport, type SiteAges } from '../../core/fleet-snapshots/api.ts';
import type { NodeNames } from '../../core/log.ts';
import type { KnownSpares } from '../replication/spares.ts';

/** Times in milliseconds, by the id of a spare's sealing key. */
const times = v.record(v.string(), v.int(0));
const saved = v.object({
  snapshotMs: times,
  /** The time of the newest snapshot that lacks records. */
  partialMs: v.optional(times),
  drilledMs: times,
  image: v.optional(v.string()),
  job: v.optional(jobReport),
});

const CLOCK_SKEW_MAX_MS = 86_400_000;

/**
 * Returns 0 for a time too far in the future. Such a time, from when the clocks were ahead, would silence the
 * alerts until it has passed.
 */
const unlessFuture = (atMs = 0): number => (atMs > Date.now() + CLOCK_SKEW_MAX_MS ? 0 : atMs);

interface AgesDependencies {
  readonly fleet: Fleet;
  readonly verify: Verify;
  readonly spares: Pick<KnownSpares, 'all'>;
  readonly names: NodeNames;
  readonly dataDir: string;
  /**
   * The measurement of an appliance's image. If it changes, all drills become due, because a spare's host may
   * have missed that upgrade.
   */
  readonly image?: string | undefined;
}

export class SnapshotAges {
  readonly #dependencies: AgesDependencies;
  readonly #file: string;
  readonly #times: v.Output<typeof saved>;

  constructor(dependencies: AgesDependencies) {
    this.#dependencies = dependencies;
    this.#file = join(dependencies.dataDir, 'snapshots.json');
    const text = existsSync(this.#file) ? readFileSync(this.#file, 'utf8') : '';
    // Ignore a damaged file. The next reports replace it.
    const {
      snapshotMs = {},
      partialMs,
      drilledMs = {},
      image,
      job,
    } = tryVerify(() => decodeText(saved, text, this.#file)) ?? {};
    this.#times = {
      snapshotMs,
      partialMs,
      drilledMs: image === dependencies.image ? drilledMs : {},
      image: dependencies.image,
      job,
    };
  }

  get sites(): SiteAges {
    const { spares, names } = this.#dependencies;
    return [...spares.all].map(([node, { spareSealingKey }]) => {
      const key = keyId(spareSealingKey);
      const snapshotMs = unlessFuture(this.#times.snapshotMs[key]);
      return {
        name: names.get(node) ?? node,
        snapshotMs,
        ...(snapshotMs === this.#times.partialMs?.[key] && { isPartial: true }),
        drilledMs: unlessFuture(this.#times.drilledMs[key]),
      };
    });
  }

  /** Undefined until a snapshot job has reported. */
  get job(): JobReport | undefined {
    return this.#times.job;
  }

  noteJob(job: JobReport): void {
    this.#times.job = job;
    this.#save();
  }

  /** @throws as `verifySnapshot` */
  noteSnapshot(parts: readonly SnapshotPart[]): void {
    const { takenMs, recipients, lostRecords } = verifySnapshot(
      this.#dependencies.fleet,
      parts,
      this.#dependencies.verify,
    );
    const keys = recipients.map(({ to }) => to);
    if (lostRecords > 0) this.#note('partialMs', keys, takenMs);
    this.#note('snapshotMs', keys, takenMs);
  }

  /** @throws `not-signed` unless a site's present spare signed it */
  noteDrill(receipt: Signed): void {
    const { fleet, spares, verify } = this.#dependencies;
    const spareOf = (node: Id) =>
      spares.all.get(node) ?? fail('not-signed', 'this node knows no spare of that site');
    const { signer, time } = verifySigned(
      'node/drilled',
      receipt,
      fleet.id,
      (node) => spareOf(node).spareIdentityKey,
      verify,
    );
    this.#note('drilledMs', [spareOf(signer).spareSealingKey], 1000 * Number(time));
  }

  #note(what: 'snapshotMs' | 'partialMs' | 'drilledMs', keys: readonly Uint8Array[], atMs: number): void {
    this.#times[what] ??= {};
    const known = this.#times[what];
    for (const key of keys.map(keyId)) known[key] = Math.max(unlessFuture(known[key]), atMs);
    this.#save();
  }

  #save(): void {
    writeAtomically(this.#file, JSON.stringify(this.#times));
  }
}

export function meterSnapshots(registry: Registry, sites: () => SiteAges): void {
  const gauge = (what: 'snapshotMs' | 'drilledMs', name: string, help: string): Gauge =>
    new Gauge({
      name: `holdfast_${name}_timestamp_seconds`,
      help,
      labelNames: ['node'],
      registers: [registry],
      collect() {
        for (const site of sites()) this.set({ node: site.name }, site[what] / 1000);
      },
    });
  gauge(
    'snapshotMs',
    'snapshot',
    "Time of the newest saved snapshot for this site's spare; 0 if there is none",
  );
  gauge(
    'drilledMs',
    'drill',
    "Time of the newest snapshot that this site's spare opened in a drill; 0 if there is none",
  );
}

export function meterSnapshotJob(registry: Registry, job: () => JobReport | undefined): void {
  const gauge = (name: string, help: string, read: (report: JobReport) => number | undefined): Gauge =>
    new Gauge({
      name: `holdfast_${name}`,
      help,
      registers: [registry],
      collect() {
        const report = job();
        const value = report && read(report);
        if (value === undefined) this.remove();
        else this.set(value);
      },
    });
  gauge(
    'snapshots_overdue',
    'Stored snapshots that have outlived the retention, as the snapshot job last reported',
    ({ overdue }) => overdue,
  );
  gauge(
    'authority_ends_timestamp_seconds',
    "When the first of the deployment's own certificate authorities expires, as the snapshot job last reported",
    ({ authorityEndsMs }) => authorityEndsMs && authorityEndsMs / 1000,
  );
}
