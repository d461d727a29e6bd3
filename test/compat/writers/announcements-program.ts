/**
 * Announces changes that need no key, and finishes none. Each user is named after what the test does with the account.
 * The `phone` has the key. The `tablet` and the backend have only the login.
 */
import assert from 'node:assert/strict';
import type { Vault } from '../../../src/client/index.ts';
import { isSince } from '../releases.ts';
import { keyOf, PASSCODES, SEED } from '../stored-secrets.ts';
import { connect, importClient, VERSION, writeJson } from './release-sdk.ts';

const { memoryTexts } = await importClient('');
const MONTH = { policy: { coolingOffSeconds: 30 * 86_400 } };

/** What the apps and the backend have kept, for each user. */
const kept: Record<string, object> = {};

/** Gives the account a passcode, a recovery code and a secret, and then makes the announcement. */
async function write(user: string, announce: (user: string) => Promise<object>, options = {}): Promise<void> {
  const phone = await connect(user, 'phone');
  await phone.store(PASSCODES.first, keyOf(user), options);
  await phone.setSecret(keyOf(user), 'seed', SEED);
  const code = await phone.addRecoveryCode(keyOf(user));
  kept[user] = { code, ...(await announce(user)) };
  assert.notEqual((await phone.announced()).length, 0);
}

const tabletOf = (user: string): Promise<Vault> => connect(user, 'tablet');

async function startOver(user: string): Promise<object> {
  return (await tabletOf(user)).startOver();
}

async function deleteByBackend(user: string): Promise<object> {
  const { account } = await connect(user, 'backend', { storage: memoryTexts() });
  const announced = await account.announceDeletion(`request of ${user}`);
  assert(announced.kind === 'waiting');
  return { handle: announced.handle };
}

async function deleteByLogin(user: string): Promise<object> {
  const deletions = await (await tabletOf(user)).account.delete();
  assert.equal(deletions.filter(({ secondsLeft }) => secondsLeft !== undefined).length, 3);
  return {};
}

async function replace(user: string): Promise<object> {
  const storing = (await tabletOf(user)).store(PASSCODES.second, keyOf(user, 1), { replace: true });
  await assert.rejects(storing, { code: 'cooling-off' });
  return {};
}

await write('start-over', startOver);
await write('start-over-cancelled', startOver);
await write('handle', deleteByBackend);
await write('handle-waiting', deleteByBackend, MONTH);
await write('delete', deleteByLogin);
// Later releases change a key only by a rotation or a reset.
if (!isSince(VERSION, '0.9')) {
  await write('replace', replace);
  await write('replace-resumed', replace);
}
writeJson('kept.json', kept);
