/** Runs a block of docs/integrate/exchange.md, with the real exchange and the node's real check of access tokens. */
import { createHmac } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { signIn } from '../../../src/backup/device/login/device-flow.ts';
import { refreshLogin } from '../../../src/backup/device/login/openid.ts';
import { parseProfile } from '../../../src/client/vault/fleet-keys/profile.ts';
import { claimsOf } from '../../../src/client/vault/login/access-token.ts';
import { type ClientKey, clientKeyOf } from '../../../src/client/vault/login/client-key.ts';
import { tenants } from '../../../src/node/core/config/tenants.ts';
import { accountServices } from '../../../src/node/core/login/account-services.ts';
import { readConfig } from '../../../src/node/exchange/config.ts';
import { startExchange } from '../../../src/node/exchange/main.ts';
import { readDeployment } from '../../../src/operator/deployment/file/read.ts';
import { clientProfile, nodeConfig } from '../../../src/operator/deployment/hosts/configs.ts';
import { freePorts } from '../../../src/operator/local/ports.ts';
import { parsePublishedProfile } from '../../../src/platform/files/profile.ts';
import * as v from '../../../src/protocol/base/schema.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';
import { accountId, PASSCODE } from '../../../src/protocol/registration/slot.ts';
import { chapterOf } from '../../docs/pages.ts';
import { example, save } from '../../operator/deployment/example.ts';
import { SECRET } from './providers.ts';

interface Block {
  readonly accountService: { readonly issuer: string; readonly audience: string | string[] };
  readonly exchange?: {
    readonly clientSecretFile?: string;
    readonly idTokens?: { readonly audiences: string[] };
  };
  readonly profile: { readonly accounts?: { readonly clientId: string } };
}

export interface Changes {
  readonly node?: object;
  readonly exchange?: object;
  readonly profile?: object;
  readonly byFile?: boolean;
}

/** The block as `holdfast deploy generate` writes it, from a deployment file filled in as the page says. */
function generated({ accountService, exchange, profile }: Block, folder: string) {
  const audience = [accountService.audience].flat()[0];
  const clientId = profile.accounts?.clientId ?? exchange?.idTokens?.audiences[0] ?? audience;
  const { issuer } = accountService;
  const login = { issuer, clientId, audience, tenant: 'example', node: accountService };
  const fleet = readDeployment(save(folder, { ...example(), login, profile }));
  return {
    accountService: Object(nodeConfig(fleet, 'node-1', {})).tenants[0].accountServices[0],
    profile: Object(clientProfile(fleet, true)),
  };
}

const sections = chapterOf('docs/integrate/exchange.md', 'Settings for each provider').matchAll(
  /^### (.*)\n\n(.*)$[\s\S]*?```json\n([^`]*)/gm,
);
export const BLOCKS = new Map(
  [...sections].map(([, name = '', tried, json = '']) => [name, { tried, json }]),
);

/**
 * Starts what the block describes.
 * @param readdress gives the block the address of the provider
 */
export async function deployBlock(
  name: string,
  readdress: (json: string) => string,
  { byFile = false, ...changes }: Changes = {},
) {
  const dataDir = mkdtempSync(join(tmpdir(), 'holdfast-providers-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const [port = 0] = await freePorts(1);
  const written = BLOCKS.get(name)?.json ?? '';
  const json = readdress(
    written.replaceAll('https://login.example.org/holdfast', `http://127.0.0.1:${port}`),
  );
  const block = JSON.parse(json) as Block;
  const { accountService, profile } = byFile ? generated(block, dataDir) : block;
  const exchange = block.exchange && { ...block.exchange, ...changes.exchange };
  if (exchange !== undefined) {
    writeFileSync(join(dataDir, exchange.clientSecretFile ?? 'unused'), `${SECRET}\n`);
    const file = join(dataDir, 'exchange.json');
    writeFileSync(file, JSON.stringify({ ...exchange, port, dataDir, trace: { level: 'error' } }));
    onTestFinished((await startExchange(readConfig(file))).close);
  }
  const { accessTokens, stop } = await accountServices({
    tenants: v.parse(tenants, [
      { name: 'example', accountServices: [{ ...accountService, ...changes.node }] },
    ]),
    dataDir,
    tag: async (bytes) => createHmac('sha256', 'token').update(bytes).digest(),
    namespace: 'example.org',
    clock: Date.now,
    logEvent: () => undefined,
  });
  onTestFinished(stop);
  const app = parseProfile({ tenant: 'example', ...profile, ...changes.profile });
  return {
    profile,
    exchange: app.exchange,
    idOf: (user: string) => accountId('example.org', accountService.issuer, user),
    /** The account that a node sees. The client must compute the same one. */
    async accountOf(accessToken: string, { publicKey }: ClientKey) {
      const { account } = (await accessTokens.check(accessToken, PASSCODE, publicKey)).place;
      const { issuer, subject } = claimsOf(new Secret(accessToken), app.subjectClaim);
      expect(accountId('example.org', issuer, subject)).toBe(account);
      return account;
    },
  };
}

/** Signs in as `holdfast setup` does, and renews the login. @returns the accounts that a node sees */
export async function byCommand(
  { profile, accountOf }: Awaited<ReturnType<typeof deployBlock>>,
  changed: object = {},
  show: (url: string) => void = () => undefined,
) {
  const whole = { entryFile: 'entry.json', tenant: 'example', allowSimulated: false };
  const text = JSON.stringify({ ...whole, accounts: { ...profile.accounts, ...changed } });
  const { accounts } = parsePublishedProfile(text, 'profile.json');
  if (typeof accounts === 'string') throw new Error('expected a provider');
  const { key, login } = (await signIn(accounts, show)).stored;
  const { d: _, ...publicKey } = key;
  const curve = { name: 'ECDSA', namedCurve: 'P-256' };
  const pair = {
    privateKey: await crypto.subtle.importKey('jwk', key, curve, false, ['sign']),
    publicKey: await crypto.subtle.importKey('jwk', publicKey, curve, true, ['verify']),
  };
  const renewed = await refreshLogin(accounts, pair, login);
  const clientKey = await clientKeyOf(pair);
  return Promise.all(
    [login.accessToken, renewed?.accessToken ?? ''].map((accessToken) => accountOf(accessToken, clientKey)),
  );
}
