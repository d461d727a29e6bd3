/** Asks an OpenID provider for its metadata and its keys, as a node's core does. */
import { type FetchDocument, fetcherFor, issuerKeys } from '#node/preflight';
import { fail, propertiesOf } from '#protocol/base';
import { hostOf, isExample } from '../clients/https.ts';
import { describe, type Report } from '../report.ts';
import { checkAuthorities } from './certificates.ts';
import { checkClock } from './network.ts';

export interface Provider {
  readonly issuer: string;
  readonly jwksUrl?: string | undefined;
  readonly caFile?: string | undefined;
  readonly proxy?: string | undefined;
}

export interface ProviderOptions {
  /** Whether an unreachable provider is no error, as on a ceremony's machine, which has no network. */
  readonly mayBeOffline?: boolean;
  /** Whether devices get their access tokens from the provider itself, without an exchange. */
  readonly bindsTokens?: boolean;
}

const SUBJECT = 'login provider';
const UNTRUSTED = /UNABLE_TO_(VERIFY_LEAF|GET_ISSUER)|SELF_SIGNED/;
const UNREACHABLE =
  /^(ENOTFOUND|EAI_AGAIN|ECONNREFUSED|ENETUNREACH|EHOSTUNREACH|ETIMEDOUT|ABORT_ERR|.*TIMEOUT)$/;

export async function checkProvider(
  report: Report,
  { issuer, jwksUrl, caFile, proxy }: Provider,
  { mayBeOffline = false, bindsTokens = false }: ProviderOptions = {},
): Promise<void> {
  if (caFile !== undefined && !(await checkAuthorities(report, SUBJECT, caFile))) return;
  if (isExample(hostOf(jwksUrl ?? issuer)))
    return report.add('warning', SUBJECT, `${jwksUrl ?? issuer} is a name for examples, and was not asked`);
  const documents: Record<string, unknown>[] = [];
  const fetcher: FetchDocument = async (url, init) => {
    const askedMs = Date.now();
    const response = await (fetcherFor(caFile, proxy) ?? fetch)(url, init);
    if (documents.length === 0) checkClock(report, issuer, response.headers.get('date'), askedMs);
    if (response.status !== 200) fail('unreachable', `${url} answers with status ${response.status}`);
    const copy = response.clone();
    documents.push(
      propertiesOf(await copy.json().catch(() => fail('malformed', `${url} answers with no JSON`))),
    );
    return response;
  };
  const kept = { read: () => undefined, write: () => undefined };
  const from = jwksUrl === undefined ? { issuer } : { url: jwksUrl };
  const keys = issuerKeys(from, { kept, keptMs: 0, onTrouble: () => undefined, fetcher });
  const error = await keys.refresh().catch((thrown: unknown) => thrown);
  const [metadata = {}] = jwksUrl === undefined ? documents : [];
  const named = metadata['issuer'] ?? issuer;
  if (named !== issuer)
    return report.add('error', SUBJECT, `it calls itself "${named}", not "${issuer}": write it exactly so`);
  if (error !== undefined) {
    const codes = codesOf(error);
    const why = `${issuer}: ${keys.trouble() ?? describe(error)}`;
    if (codes.some((code) => UNTRUSTED.test(code)))
      return report.add('error', SUBJECT, `${why}. Name the authority of its certificate in caFile`);
    const isUnreachable = mayBeOffline && codes.some((code) => UNREACHABLE.test(code));
    return isUnreachable
      ? report.add('warning', SUBJECT, `${why}. Run holdfast doctor where the provider can be reached`)
      : report.add('error', SUBJECT, why);
  }
  const count = (documents.at(-1)?.['keys'] as readonly unknown[] | undefined)?.length ?? 0;
  report.add(
    count === 0 ? 'error' : 'ok',
    SUBJECT,
    `${issuer} publishes ${count} ${count === 1 ? 'key' : 'keys'}`,
  );
  if (bindsTokens && jwksUrl === undefined) checkFeatures(report, metadata);
}

function checkFeatures(report: Report, metadata: Readonly<Record<string, unknown>>): void {
  const lacks = (member: string, what: string) =>
    member in metadata ||
    report.add('warning', SUBJECT, `it does not announce ${what} (docs/integrate/exchange.md)`);
  lacks('dpop_signing_alg_values_supported', 'DPoP. Without it, devices need an exchange');
  lacks('device_authorization_endpoint', 'the device flow, by which `holdfast setup` signs in');
}

function codesOf(error: unknown): readonly string[] {
  if (!(error instanceof Error)) return [];
  const { code } = error as NodeJS.ErrnoException;
  return [error.name === 'TimeoutError' ? 'TIMEOUT' : String(code), ...codesOf(error.cause)];
}
