/** Has each node post a test notice, so that a broken webhook is found before a user misses a warning. */
import { HoldfastError } from '#protocol/base';
import { type TlsEndpoint, whyUnusable } from '../clients/node-pages.ts';
import { snapshotNode } from '../fleet-snapshots/client.ts';
import { describe, type Report } from '../report.ts';

export async function checkWebhooks(
  report: Report,
  endpoints: ReadonlyMap<string, TlsEndpoint>,
): Promise<void> {
  const answers = await Promise.all(
    [...endpoints].map(async ([name, endpoint]) =>
      (await refusalsAt(endpoint)).map((why) => ({ name, why })),
    ),
  );
  for (const [why, nodes] of Map.groupBy(answers.flat(), (answer) => answer.why))
    report.add(
      'error',
      'webhook',
      `it does not accept the test notice of ${nodes.map(({ name }) => name).join(', ')}: ${why}`,
      'Repair the service, which must accept an empty list of notices. Or correct "webhook" in the deployment file.',
    );
}

async function refusalsAt(endpoint: TlsEndpoint): Promise<string[]> {
  // The check of the fleet reports a node that is down.
  if ((await whyUnusable(endpoint)) !== undefined) return [];
  try {
    return (await snapshotNode(endpoint, endpoint.secret).call('testWebhooks', {})).refusals;
  } catch (error) {
    // A node of release 0.9 lacks this route.
    if (error instanceof HoldfastError && error.code === 'not-found') return [];
    return [`the node could not send it: ${describe(error)}`];
  }
}
