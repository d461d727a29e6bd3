/**
 * The metrics of shares and spares. A count reads the inventories of all nodes (share-counts.ts), so a scrape
 * reports the last one, and starts the next in the background when it is due. Fleets without spares count only
 * on request.
 */
import { Gauge, type Registry } from 'prom-client';
import type { Id } from '#protocol/base';
import type { ShareCounts } from '../../core/member/ports.ts';
import type { ServicePort } from '../http/ports.ts';

/** The pause after a count is this many times as long as the count took, and at least `PAUSE_MIN_MS`. */
const PAUSE_FACTOR = 100;
const PAUSE_MIN_MS = 10 * 60_000;

interface Durability {
  /** Counts now, and updates the metrics. */
  count(): Promise<ShareCounts>;
  /** Starts a count if one is due. */
  refresh(): void;
}

export function meterDurability(
  registry: Registry,
  vault: Pick<ServicePort, 'shares' | 'spares'>,
  nameOf: (node: Id) => string,
): Durability {
  const gauge = (name: string, help: string, labelNames: string[] = []) => {
    const made = new Gauge({ name: `holdfast_${name}`, help, labelNames, registers: [registry] });
    // Report no value before the first count, because 0 would look like a real result.
    if (labelNames.length === 0) made.remove();
    return made;
  };
  const keys = gauge('backup_keys', 'Backup keys by their number of live shares, at the last count', [
    'shares',
  ]);
  const atRisk = gauge(
    'backup_keys_at_risk',
    'Backup keys that cannot lose another share, at the last count',
  );
  const hasSpare = gauge('spare', '1 if the active token at this site has certified a spare', ['node']);
  const lacking = gauge('spare_lacking_shares', 'Shares of a site of which no other node has a copy', [
    'node',
  ]);
  const counted = gauge('shares_counted_timestamp_seconds', 'When the last count of shares ended');
  let dueMs = 0;

  const count = async (): Promise<ShareCounts> => {
    const startMs = performance.now();
    const counts = await vault.shares();
    dueMs = performance.now() + Math.max(PAUSE_MIN_MS, PAUSE_FACTOR * (performance.now() - startMs));
    const spares = counts.spares?.map((spare) => ({ ...spare, name: nameOf(spare.node) }));
    // Clear the old values, because a count omits the spares whose state it cannot confirm.
    hasSpare.reset();
    lacking.reset();
    // Set no metrics in a fleet without spares, because nothing would refresh them.
    if (spares === undefined) return counts;
    for (const [shares, slots] of counts.slots.entries()) keys.set({ shares }, slots);
    atRisk.set(counts.slots.slice(0, counts.threshold + 1).reduce((sum, slots) => sum + slots, 0));
    for (const { name: node, ...spare } of spares) {
      hasSpare.set({ node }, spare.hasSpare ? 1 : 0);
      lacking.set({ node }, spare.lacking);
    }
    counted.setToCurrentTime();
    return { ...counts, spares };
  };

  let isCounting = false;
  return {
    count,
    refresh: () => {
      if (isCounting || performance.now() < dueMs || !vault.spares?.statements.length) return;
      isCounting = true;
      // Ignore a failure. It shows in the timestamp of the last count.
      void count()
        .catch(() => undefined)
        .finally(() => {
          isCounting = false;
        });
    },
  };
}
