/**
 * POST /snapshot/OPERATION at the metrics listener (core/fleet-snapshots/api.ts). A snapshot keeps shares that nodes
 * erase later, so being able to read metrics is not enough: each request shows the operator's secret.
 */
import type { Page } from '#platform/server';
import { type SignedHttpMessage, toErrorData } from '#platform/system';
import { decodeText, encodeText } from '#protocol/api';
import { codes, fail, HoldfastError, utf8 } from '#protocol/base';
import type * as v from '#protocol/schema';
import { hash } from '#protocol/statements';
import { SNAPSHOT_PAGE_LENGTH_MAX, snapshotApi, snapshotOperations } from '../../core/fleet-snapshots/api.ts';
import type { Call } from '../../core/socket/channel.ts';
import type { CoreOperations } from '../../core/socket/protocol.ts';
import type { KnownSpares } from '../replication/spares.ts';
import type { SnapshotAges } from './ages.ts';

export interface SnapshotRouteDependencies {
  readonly call: Call<CoreOperations>;
  readonly vault: { readonly isPartlyHealed: boolean };
  readonly spares: Pick<KnownSpares, 'statements'>;
  readonly ages: SnapshotAges;
  /** Returns why each webhook that has refused a test notice did so. */
  readonly testWebhooks: () => Promise<string[]>;
  readonly secretDigest: string | undefined;
}

export function snapshotRoutes({
  call,
  vault,
  spares,
  ages,
  testWebhooks,
  secretDigest,
}: SnapshotRouteDependencies): Record<string, Page> {
  const beginSnapshot = (): Promise<unknown> => {
    // Refuse if healing dropped records. The token has no counters for them, so the core would sign its part
    // as complete.
    if (vault.isPartlyHealed) fail('token-full', 'this node had no room for some records while it healed');
    return call('beginSnapshot', { spares: spares.statements });
  };
  const routes: Record<string, Page> = {};
  for (const op of Object.keys(snapshotOperations) as (keyof typeof snapshotOperations)[])
    routes[`/snapshot/${op}`] = guarded<unknown>(secretDigest, snapshotOperations[op], (body) =>
      op === 'beginSnapshot' ? beginSnapshot() : call(op, body as never),
    );
  routes['/snapshot/report'] = guarded(secretDigest, snapshotApi.report, ({ parts, receipt }) => {
    if (parts) ages.noteSnapshot(parts);
    if (receipt) ages.noteDrill(receipt);
    return {};
  });
  routes['/snapshot/certificateRequest'] = guarded(secretDigest, snapshotApi.certificateRequest, (body) =>
    call('certificateRequest', body),
  );
  routes['/snapshot/reportJob'] = guarded(secretDigest, snapshotApi.reportJob, (report) => {
    ages.noteJob(report);
    return {};
  });
  routes['/snapshot/testWebhooks'] = guarded(secretDigest, snapshotApi.testWebhooks, async () => ({
    refusals: await testWebhooks(),
  }));
  routes['/snapshot-job'] = { type: 'application/json', text: async () => JSON.stringify(ages.job ?? null) };
  routes['/snapshots'] = { type: 'application/json', text: async () => JSON.stringify(ages.sites) };
  return routes;
}

/** @throws `not-allowed` */
export function requireSecret(headers: SignedHttpMessage['headers'], secretDigest: string | undefined): void {
  // Refuse a short or missing secret here. Otherwise the error below would suggest configuring a digest that
  // lets everybody in.
  const secret =
    /^Bearer ([!-~]{32,})$/.exec(String(headers['authorization']))?.[1] ??
    fail('not-allowed', 'expected a bearer token of at least 32 characters');
  const shown = hash(utf8(secret));
  if (shown !== secretDigest)
    fail(
      'not-allowed',
      `this node does not accept the secret: its configuration needs "snapshotSecretDigest": "${shown}"`,
    );
}

function guarded<T>(
  secretDigest: string | undefined,
  { request, reply }: { readonly request: v.Schema<T>; readonly reply: v.Schema },
  handle: (body: T) => unknown,
): Page {
  const text: Page['text'] = async ({ headers, body }) => {
    try {
      requireSecret(headers, secretDigest);
      return encodeText(reply, await handle(decodeText(request, body, 'the body')));
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      return { status: codes[error.code].http, text: JSON.stringify({ error: toErrorData(error) }) };
    }
  };
  return { type: 'application/json', method: 'POST', bytesMax: SNAPSHOT_PAGE_LENGTH_MAX + 1024, text };
}
