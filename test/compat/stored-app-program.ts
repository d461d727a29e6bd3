/**
 * Frank's app, in the folder of a fixture. It keeps secrets with the SDK of a checkout, and prints what it finds.
 *
 *   node stored-app-program.ts write|read [CHECKOUT]
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { LoginRequest } from '../../src/client/index.ts';
import type * as Sdk from '../../src/client/node/index.ts';

const [action, checkout = join(import.meta.dirname, '../..')] = process.argv.slice(2);
const { connect, fileStorage }: typeof Sdk = await import(join(checkout, 'src/client/node/index.ts'));
const profile = 'fleet/profile.json';

async function login({ clientKey }: LoginRequest): Promise<string> {
  const { accounts } = JSON.parse(readFileSync(profile, 'utf8'));
  const body = JSON.stringify({ user: 'frank', clientKey });
  const answer = await fetch(`${accounts}/login`, { method: 'POST', body });
  return ((await answer.json()) as { pass: string }).pass;
}

const vault = await connect({ profile, login, storage: fileStorage('frank-app') });
const got = await vault.recover('271828');
if (got.kind !== 'opened') throw new Error(`the vault did not open: ${got.kind}`);
if (action === 'write') {
  await vault.setSecret(got.key, 'seed', crypto.getRandomValues(new Uint8Array(64)));
  await vault.setSecret(got.key, 'clé', crypto.getRandomValues(new Uint8Array(3000)));
}
const secrets = [...(await vault.secrets(got.key))].map(([name, value]) => [
  name,
  Buffer.from(value).toString('hex'),
]);
process.stdout.write(
  JSON.stringify({ secrets: Object.fromEntries(secrets), contacts: await vault.contacts(got.key) }),
);
