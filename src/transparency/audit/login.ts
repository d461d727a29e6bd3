/** Reports an appliance's login settings. The operator alone controls them, so they must be public. */
import type { Attested, LoginSettings } from '#protocol/attestation';
import { escapeInvisible } from '#protocol/base';
import type { EntryNode } from '#protocol/fleet';
import { type Finding, finding } from './report.ts';

function describeTenant(tenant: LoginSettings['tenants'][number]): string {
  const issuers = tenant.issuers.map(({ issuer, keys }) => `${issuer} (keys: ${keys})`);
  const delays = tenant.guessDelaysMs.map((ms) => ms / 1000).join(', ');
  return [
    `Tenant ${tenant.name}: logins of ${issuers.join(', ')}`,
    delays ? `delays between guesses of ${delays} s` : 'NO delays between guesses',
    tenant.notices ? `notices to ${tenant.notices}` : 'NO notices',
    `waiting times of at least ${tenant.coolingOffSeconds} s`,
    `${tenant.erasureKeys} erasure keys.`,
  ].join('; ');
}

/** @returns nothing for a host without settings, or of release 0.4 */
export function auditLogin({ name }: EntryNode, { login, custody }: Attested): Finding[] {
  if (login === undefined) return [];
  const { changes = 0, since } = custody?.gate?.login ?? {};
  const message = [
    ...login.tenants.map(describeTenant),
    ...(login.omitted > 0 ? [`${login.omitted} more tenants do not fit into the quote.`] : []),
    ...(since === undefined ? ['This host keeps no count of changes.'] : []),
    ...(changes > 0
      ? [`Times that these settings have CHANGED: ${changes}, last at ${since} by its own clock.`]
      : []),
  ];
  const result = changes > 0 || login.omitted > 0 ? 'noted' : 'good';
  return [
    finding(`login ${name}`, result, escapeInvisible(message.join(' ')), { settings: login.digest, changes }),
  ];
}
