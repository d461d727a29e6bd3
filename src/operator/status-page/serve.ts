/** Runs the operator's status page: polls the nodes of one fleet, and serves what they report. */
import { type Address, HttpClient } from '#platform/http';
import { fileCredentials } from '#platform/tls';
import { systemClock } from '#protocol/base';
import { type OverviewListenerOptions, startOverviewListener } from './listener.ts';
import { FleetMonitor, type MonitorOptions } from './monitor.ts';

const POLL_MS = 15_000;
/** A node that takes longer counts as unreachable. */
const ANSWER_MS = 5_000;
const ANSWER_BYTES_MAX = 4 * 1024 * 1024;

export interface StatusPageOptions
  extends Pick<MonitorOptions, 'fleet' | 'metrics' | 'root'>,
    Pick<OverviewListenerOptions, 'page' | 'clients' | 'address'> {
  /** The CA of the nodes' TLS certificates in PEM, if the system does not trust it. */
  readonly authority: string | undefined;
  readonly tls: { readonly tlsCertificateFile: string; readonly tlsKeyFile: string };
  readonly logger: Pick<OverviewListenerOptions['logger'], 'info' | 'warn'>;
}

export async function startStatusPage(
  options: StatusPageOptions,
): Promise<{ readonly address: Address; close(): Promise<void> }> {
  const { fleet, metrics, root, authority, tls, logger, page, clients, address } = options;
  const client = new HttpClient({ tls: { ca: authority }, timeoutMs: ANSWER_MS, bytesMax: ANSWER_BYTES_MAX });
  const read = async (url: string) => {
    const { status, body } = await client.read(url);
    return { status, text: body.toString() };
  };
  const monitor = new FleetMonitor({ fleet, metrics, root, read, clock: systemClock });
  const onError = (error: unknown) =>
    logger.warn({ why: error instanceof Error ? error.message : 'unknown' }, 'the page could not be renewed');
  const credentials = await fileCredentials(tls, {}, onError);
  const listener = await startOverviewListener({
    page,
    overview: () => monitor.overview,
    logger: { ...logger, error: logger.warn },
    clients,
    credentials,
    address,
    connectionsMax: 64,
    requestLimitMs: 30_000,
  });
  const poll = () => void monitor.poll().catch(onError);
  poll();
  const timer = setInterval(poll, POLL_MS);
  return {
    address: listener.address,
    close: async () => {
      clearInterval(timer);
      credentials.stop();
      await listener.close(0);
      await client.close();
    },
  };
}
