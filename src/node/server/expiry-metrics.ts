/** The dates at which something that people must renew ends, as metrics. `holdfast doctor` lists the same. */
import { Gauge, type Registry } from 'prom-client';
import { HoldfastError, LruCache } from '#protocol/base';
import { parseBundle, parseRoot, parseSignedEntry } from '#protocol/trust';
import type { NodeHealth } from './http/readiness.ts';

/** @returns a function that updates the metrics. One without a date has no value, since 0 would look like one. */
export function meterExpiries(registry: Registry, node: NodeHealth): () => void {
  const gauge = (name: string, help: string) => {
    const made = new Gauge({ name: `holdfast_${name}_timestamp_seconds`, help, registers: [registry] });
    made.remove();
    return (ms: number | undefined) => (ms === undefined ? made.remove() : made.set(ms / 1000));
  };
  const entry = gauge('entry_ends', 'When the served fleet entry ends, and with it new registrations');
  const root = gauge('root_ends', 'When the newest root expires, and with it new registrations');
  const database = gauge(
    'database_certificate_ends',
    "When the TLS certificate of the store's database expires",
  );
  const parsed = new LruCache<string, Dates>(1);
  return () => {
    const { served } = node.publication;
    const [entryMs, rootMs] = served
      ? parsed.get(served.digest, () => datesOf(served.text, node.pinnedRoot))
      : [];
    entry(entryMs);
    root(rootMs);
    database(node.databaseCertificateEndsMs?.());
  };
}

type Dates = readonly [entryMs?: number, rootMs?: number | undefined];

/** The core has verified the bundle. If this server cannot read it, all other metrics must still be served. */
function datesOf(text: string, pinnedRoot: string | undefined): Dates {
  try {
    const { entry, roots } = parseBundle(text);
    const newest = roots.at(-1) ?? pinnedRoot;
    return [
      parseSignedEntry(entry).entry.validUntil,
      newest === undefined ? undefined : parseRoot(newest).expires,
    ];
  } catch (error) {
    if (error instanceof HoldfastError) return [];
    throw error;
  }
}
