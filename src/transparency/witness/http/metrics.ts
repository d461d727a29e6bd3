/**
 * The metrics of a witness: its token and certificate, and for its log the number of entries and the times of cosignatures.
 */

import { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { Gauge } from 'prom-client';
import type { Address, Listener } from '#platform/http';
import { metricsPage, processRegistry, servePages } from '#platform/server';
import type { LogPort, WitnessPort } from './ports.ts';

export function startWitnessMetrics(
  witness: WitnessPort,
  log: LogPort | undefined,
  address: Address,
  certificateFile: string,
): Promise<Listener> {
  const registry = processRegistry();
  const gauge = (name: string, help: string, labelNames: string[] = []) =>
    new Gauge({ name: `holdfast_${name}`, help, labelNames, registers: [registry] });
  const token = gauge('token_up', '1 while the token answers');
  const certificate = gauge(
    'witness_certificate_ends_timestamp_seconds',
    'When the TLS certificate ends; 0: its file cannot be read',
  );
  const refreshLog = log && meterLog(log, gauge);
  const refresh = async (): Promise<void> => {
    token.set(witness.tokenState() === 'up' ? 1 : 0);
    certificate.set(await endOf(certificateFile));
    refreshLog?.();
  };
  return servePages({ '/metrics': metricsPage(registry, refresh) }, address);
}

/** @returns seconds since 1970 */
const endOf = (certificateFile: string): Promise<number> =>
  readFile(certificateFile)
    .then((pem) => new X509Certificate(pem).validToDate.getTime() / 1000)
    .catch(() => 0);

function meterLog(
  log: LogPort,
  gauge: (name: string, help: string, labelNames?: string[]) => Gauge,
): () => void {
  const entries = gauge('log_entries', 'Entries that were admitted');
  const published = gauge('log_published_entries', 'Entries of the checkpoint that is published');
  const cosigned = gauge(
    'log_cosigned_timestamp_seconds',
    'When each cosigner of the roots cosigned that checkpoint; 0: it did not',
    ['cosigner'],
  );
  const refused = gauge(
    'log_entries_refused',
    'Entries that were refused since the start, by the first item of the policy they fail',
    ['item'],
  );
  const waiting = gauge('log_image_waiting', '1 for each image that the newest entry lists as waiting', [
    'image',
  ]);
  return () => {
    const numbers = log.metrics();
    entries.set(numbers.entries);
    published.set(numbers.published);
    waiting.reset();
    for (const image of numbers.waiting) waiting.set({ image }, 1);
    cosigned.reset();
    for (const { name, seconds } of numbers.cosigned) cosigned.set({ cosigner: name }, seconds);
    for (const [item, count] of numbers.refused) refused.set({ item }, count);
  };
}
