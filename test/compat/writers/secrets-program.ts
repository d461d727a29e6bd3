/** Frank's app keeps two secrets, and notes the secrets and contacts that it then finds. */
import { connect, sdk, writeJson } from './release-sdk.ts';

const vault = await connect('frank', 'app', { storage: sdk.fileStorage('frank-app') });
const got = await vault.recover('271828');
if (got.kind !== 'opened') throw new Error(`the vault did not open: ${got.kind}`);
await vault.setSecret(got.key, 'seed', crypto.getRandomValues(new Uint8Array(64)));
await vault.setSecret(got.key, 'clé', crypto.getRandomValues(new Uint8Array(3000)));
const secrets = [...(await vault.secrets(got.key))].map(([name, value]) => [
  name,
  Buffer.from(value).toString('hex'),
]);
writeJson('frank.json', { secrets: Object.fromEntries(secrets), contacts: await vault.contacts(got.key) });
