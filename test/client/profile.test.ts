/** Tests that the SDK and the CLI read the same profile, and name a misspelt key. */
import { describe, expect, it } from 'vitest';
import { minCosignersOf, parseProfile } from '../../src/client/vault/fleet-keys/profile.ts';
import { parsePublishedProfile } from '../../src/platform/files/profile.ts';

const accounts = {
  issuer: 'https://login.example.org',
  clientId: 'vault',
  clientSecret: 'secret',
  scope: 'openid',
  audience: 'nodes',
  caFile: 'login.pem',
  exchange: 'https://exchange.example.org',
  subjectClaim: 'email',
};

/** Has every key that the CLI knows in a profile with a root. */
const PROFILE = {
  rootFile: 'root.json',
  urls: ['https://node-1.example.org'],
  minCosigners: 3,
  thirdParties: 2,
  allowTpmOnly: true,
  custody: 'tpm',
  caFile: 'ca.pem',
  accounts,
  webClient: 'https://vault.example.org',
  passkeyOrigins: ['https://vault.example.org'],
  tenant: 'default',
  allowSimulated: false,
};

function misspelt(members: Record<string, unknown>, key: string): object {
  const { [key]: value, ...others } = members;
  return { ...others, [`${key}_`]: value };
}

describe.each([
  ['the SDK', (profile: object) => parseProfile(profile)],
  ['the CLI', (profile: object) => parsePublishedProfile(JSON.stringify(profile), 'profile.json')],
])('%s', (_, parse) => {
  it('accepts all documented keys', () => {
    expect(parse(PROFILE)).toMatchObject({ minCosigners: 3, thirdParties: 2 });
  });

  it.each(Object.keys(PROFILE))('names a misspelt %s', (key) => {
    expect(() => parse(misspelt(PROFILE, key))).toThrow(`${key}_`);
  });

  it.each(Object.keys(accounts))('names a misspelt accounts.%s', (key) => {
    expect(() => parse({ ...PROFILE, accounts: misspelt(accounts, key) })).toThrow(`${key}_`);
  });
});

it.each([
  [{}, 1],
  [{ minCosigners: 0 }, 0],
  [{ thirdParties: 2 }, 2],
  [{ minCosigners: 3, thirdParties: 2 }, 3],
  [{ minCosigners: 0, thirdParties: 2 }, 2],
])('a profile with %j demands %i cosigners', (profile, count) => {
  expect(minCosignersOf(profile)).toBe(count);
});
