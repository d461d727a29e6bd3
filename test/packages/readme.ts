/**
 * Turns the samples of docs/integrate into programs. What the samples leave open,
 * such as the login, comes from the environment. They need the types of Node.
 */
import { codeBlocks } from '../docs/pages.ts';

const [FIRST_OF_QUICKSTART = '', ...TASKS_OF_ACCOUNT] = [
  ...codeBlocks('docs/integrate/sdk.md', 'ts'),
  ...['Verify the person', 'Use the key without `Backups`'].flatMap((chapter) =>
    codeBlocks('docs/integrate/account-details.md', 'ts', chapter),
  ),
];
export const QUICKSTART = FIRST_OF_QUICKSTART;
const [FIRST_OF_ACCOUNT = ''] = codeBlocks('docs/integrate/passcode.md', 'ts');
const [FIRST = '', ...TASKS] = codeBlocks('docs/integrate/vault.md', 'ts', 'The vault');

/** The sample of passcode.md, for the person that the environment names. */
export const firstSample = (): string => FIRST_OF_ACCOUNT.replace("'alice'", "String(process.env['NAME'])");

/** What the README's sample leaves to the app. Its storage is the folder `cloud`. */
export const README_APP = `
import { readFileSync } from 'node:fs';
import { folderStorage } from '@holdfast/client/history/node';

export const userId = 'dana';
export const profile = JSON.parse(readFileSync('.holdfast/profile.json', 'utf8'));
export const login = async ({ nonce }) =>
  (await fetch(\`\${profile.accounts}/login?user=\${userId}&nonce=\${nonce}\`)).text();
export const verifyPerson = () => true;
export const remote = folderStorage('../cloud');
export const notify = ({ kind }) => console.log(kind);
`;

/** The first sample of vault.md, for the person that the environment names. */
export const firstVaultSample = (): string => FIRST.replace("'alice'", "process.env['NAME']");

/** The other samples of sdk.md, and a program that uses them with the fleet in memory. */
export const accountDocument = (): string => `${TASKS_OF_ACCOUNT.join('\n')}
import { MemoryFleet } from '@holdfast/client/testing';

const fleet = new MemoryFleet();
const [phone, thief] = [fleet.openBackupAccount('alice'), fleet.openBackupAccount('alice')];
const told: unknown[] = [];
const backUpDaily = () => scheduledBackup(phone, async (key) => void told.push(key.length), ({ kind }) => told.push(kind));
await phone.turnOn({ passcode: '83120465' });
await thief.requestReset();
fleet.advance(2 * 86_400_000);
await backUpDaily();
for (const answer of [false, true]) told.push((await run((options) => phone.turnOff(options), async () => answer)).kind);
await backUpDaily();
console.log(JSON.stringify(told));
`;

/** The other samples of vault.md, and a program that does each task with them. */
export const vaultDocument = (): string => `${TASKS.join('\n')}
${FIRST.slice(0, FIRST.indexOf('if ((await vault')).replace('generateKey, HoldfastError, ', '').replace("'alice'", "'carol'")}
const told: unknown[] = [await describe(vault), await setUp(vault, 'carol1234', 'carol')];
const key = (await setUp(vault, '83120465', 'carol')) ?? '';
told.push(await unlock(vault, async () => '00000001'), await describe(vault));
told.push(await forgotPasscode(vault, await newCode(vault, key, () => undefined), '55190273'));
told.push((await unlock(vault, async () => '55190273')).key === key);
console.log(JSON.stringify(told));
`;

/** The samples of passkeys, secrets and contacts, and the two short examples, with the fleet in memory. */
export const extrasDocument =
  (): string => `${codeBlocks('docs/integrate/account-details.md', 'ts', 'Passkeys, secrets and contacts').join('\n')}
import { MemoryFleet } from '@holdfast/client/testing';
import * as messenger from './messenger.js';
import { openWallet } from './wallet.js';

const fleet = new MemoryFleet();
const told: unknown[] = [];
const seed = await openWallet({ ...fleet.optionsFor('alice'), userId: 'alice' }, '8394');
const elsewhere = await openWallet({ ...fleet.optionsFor('alice'), userId: 'alice' }, '8394');
const [here, there] = await Promise.all([seed?.('main'), elsewhere?.('main')]);
told.push(here?.length, String(here) === String(there), await openWallet({ ...fleet.optionsFor('alice'), userId: 'alice' }, '8395'));

const [phone, newPhone] = [await fleet.connect('bob'), await fleet.connect('bob')];
const keychain = await messenger.signUp(phone, '83120465', fleet.nowMs);
const links: string[] = [];
await messenger.askFriend(phone, keychain, 'Carol', (link) => links.push(link));
const comeBack = async () => (await messenger.comeBack(newPhone, String(links[0]), '55190273', fleet.nowMs)).kind;
told.push(await messenger.remind(phone, keychain, fleet.nowMs, () => ''), await comeBack());
await messenger.objectIfNotMe(phone, keychain, () => false);
told.push(await comeBack(), await comeBack());
fleet.advance(7 * 86_400_000);
told.push(await messenger.remind(phone, keychain, fleet.nowMs, () => '83120465'), await comeBack());

const [laptop, tablet] = [fleet.openBackupAccount('erin'), fleet.openBackupAccount('erin')];
await laptop.turnOn({ passcode: '83120465' });
told.push((await keepSeed(laptop, Uint8Array.of(7))).kind, (await invite(laptop, 'Dave', (link) => links.push(link))).kind);
told.push((await askForHelp(tablet, links.slice(1), '55190273')).kind);
fleet.advance(7 * 86_400_000);
told.push((await askForHelp(tablet, links.slice(1), '55190273')).kind, (await readSeed(tablet))?.[0]);
console.log(JSON.stringify(told));
`;

/** The samples about rotations, with the fleet in memory. No public call leaves a method of an earlier key behind. */
export const lostDeviceDocument = (): string => `${TASKS.join('\n')}
${codeBlocks('docs/reference/sdk.md', 'ts').join('\n')}
import { MemoryFleet } from '@holdfast/client/testing';

const inPackage = (file: string) => import(\`\${process.cwd()}/node_modules/@holdfast/client/src/\${file}.js\`);
const { clientOf } = await inPackage('client/vault/internals');
const { normalisePasscode } = await inPackage('client/vault/passcode/passcode');
const { PASSCODE } = await inPackage('protocol/registration/slot');

const [vault, first, second] = [await new MemoryFleet().connect('alice'), generateKey(), generateKey()];
await vault.store('83120465', first);
const code = await vault.addRecoveryCode(first);
await clientOf(vault).deposit(PASSCODE, second, normalisePasscode('83120465'), { owner: first });
const third = (await rotateAll(vault, second, '55190273', async () => code)).key;
const { key, isSafe } = await lostDevice(vault, third, '60937152');
const hasAll = String(await allKeys(vault, key)) === String([key, third, second, first]);
console.log(JSON.stringify([isSafe, hasAll, await mayBackUp(vault, third), await mayBackUp(vault, key)]));
`;

/** The samples of the app's server, and the messenger's backups, with the fleet in memory. */
export const historyDocument =
  (): string => `${codeBlocks('docs/integrate/backup-details.md', 'ts', 'A server for backups').join('\n')}
${codeBlocks('docs/integrate/support.md', 'ts', 'Delete an account').join('\n')}
import { readFileSync } from 'node:fs';
import { openHistory } from '@holdfast/client/history';
import { folderStorage, restoreToFolder } from '@holdfast/client/history/node';
import { MemoryFleet } from '@holdfast/client/testing';
import * as messenger from './messenger.js';

const vault = await new MemoryFleet().connect('alice');
const { key } = await messenger.signUp(vault, '83120465', 0);
const history = openHistory({ vault, key, storage: folderStorage('backups') });
const photos = new Map([['17', new Blob(['a cat'])]]);
const told: unknown[] = [];
await messenger.backUp(history, new Uint8Array(8192), photos, [crypto.randomUUID()], false, ({ keyChecked, missing }) => told.push({ keyChecked, missing }));
told.push((await restoreToFolder(await history.open(), 'data')).failed, readFileSync('data/media/17', 'utf8'));
const { database, photo } = await messenger.restore(history);
told.push(database.length, Buffer.from(await photo('17')).toString());
console.log(JSON.stringify(told));
`;
