/** Summarises the tenants' login settings for an appliance's quotes. Pure. */

import type { TenantConfig } from '#node/config';
import type { LoginSettings } from '#protocol/attestation';
import { utf8 } from '#protocol/base';
import { hash } from '#protocol/statements';

/** A quote's statement has at most 32 KiB, of which its nonces may take 17 KiB. */
const SUMMARY_LENGTH_MAX = 8 * 1024;

/** @param files the contents of the settings files, by file name */
export function loginSettingsOf(
  tenants: readonly TenantConfig[],
  files: Readonly<Record<string, string>>,
): LoginSettings {
  const digestOfFile = (name: string): string =>
    hash(utf8(Object.hasOwn(files, name) ? `${files[name]}` : ''));
  const whole = JSON.stringify(tenants, (key, value) =>
    key.endsWith('File') && typeof value === 'string' ? digestOfFile(value) : value,
  );
  const summaries = tenants.map((tenant) => summaryOf(tenant, digestOfFile));
  while (JSON.stringify(summaries).length > SUMMARY_LENGTH_MAX) summaries.pop();
  return { digest: hash(utf8(whole)), tenants: summaries, omitted: tenants.length - summaries.length };
}

function summaryOf(
  tenant: TenantConfig,
  digestOfFile: (name: string) => string,
): LoginSettings['tenants'][number] {
  const issuers = tenant.accountServices.map(({ issuer, jwksFile, jwksUrl, caFile }) => {
    const source = jwksUrl === undefined ? "the issuer's own" : withoutSecrets(jwksUrl);
    const fetched =
      caFile === undefined ? source : `${source}, under the private authority ${digestOfFile(caFile)}`;
    return {
      issuer,
      keys: jwksFile === undefined ? fetched : `the operator's file ${digestOfFile(jwksFile)}`,
    };
  });
  return {
    name: tenant.name,
    issuers,
    guessDelaysMs: tenant.guessDelaysMs,
    // Show only the origin, because the path of a webhook is often its password.
    notices: tenant.eventsUrl && new URL(tenant.eventsUrl).origin,
    coolingOffSeconds: tenant.coolingOff.minSeconds,
    erasureKeys: tenant.erasureKeys.length,
  };
}

function withoutSecrets(url: string): string {
  const { origin, pathname } = new URL(url);
  return origin + pathname;
}
