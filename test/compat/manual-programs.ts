/** Makes programs of the TypeScript samples in the last release's manual, with that release's own test helpers. */
import { globSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, join } from 'node:path';
import { codeBlocks } from '../docs/pages.ts';

interface UpgradeStep {
  /** A name in the changelog's upgrade step, which the newest entry must have in backticks. */
  readonly step: string;
}

interface ChangedSample extends UpgradeStep {
  /** The text of a sample that no longer works, and what the step makes of it. */
  readonly from: string;
  readonly to: string;
}

interface RemovedSample extends UpgradeStep {
  /** A program of `programsOf` that the step replaces as a whole. */
  readonly program: string;
}

/** The samples that need an upgrade step. Empty this list after each release. */
export const EXCEPTIONS: readonly (ChangedSample | RemovedSample)[] = [
  // All samples of sdk-client.md.
  { step: 'VaultClient', program: 'clientDocument.ts' },
  { step: 'normalisePasscode', from: 'generateKey, normalisePasscode, PASSCODE', to: 'generateKey' },
  { step: 'verifyPerson = () => false', from: 'verifyPerson = () => false', to: 'verifyPerson = () => true' },
  {
    step: 'vault.client',
    from: "await vault.client.deposit(PASSCODE, second, normalisePasscode('83120465'), { owner: first });",
    to: "await vault.rotate(first, '70418263', { newKey: second });",
  },
];

/** The pages whose samples need nothing around them to compile. */
const SELF_CONTAINED = ['history', 'login', 'notifications', 'react-native', 'trial'];

/** Uses the samples of backups.md on two devices. */
const BACKUPS_APP = `
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { folderStorage } from '@holdfast/client/history/node';
import { MemoryFleet } from '@holdfast/client/testing';
import { startApp } from './backupsDocument.js';

const fleet = new MemoryFleet();
const [phone, tablet] = [fleet.openBackupAccount('alice'), fleet.openBackupAccount('alice')];
const told: unknown[] = [];
function start(account: typeof phone, folder: string) {
  mkdirSync(folder);
  return startApp(account, folderStorage('backups-cloud'), folder, async () => true, (_, text) => told.push(text));
}
await phone.turnOn({ passcode: '83120465' });
const before = start(phone, 'backups-phone');
before.database().exec("CREATE TABLE messages AS SELECT 'See you at noon' AS text");
for (const name of ['cat.jpg', 'once.jpg']) writeFileSync(\`backups-phone/\${name}\`, name);
await before.scheduledBackup();
await before.deletePhoto('once.jpg');
await before.scheduledBackup();

await tablet.unlock({ passcode: '83120465' });
const after = start(tablet, 'backups-tablet');
await after.atStart();
told.push((await after.restore()).kind, after.database().prepare('SELECT text FROM messages').get()?.['text']);
told.push(readFileSync('backups-tablet/cat.jpg', 'utf8'), (await after.erase()).kind);
console.log(JSON.stringify(told));
`;

/** @returns the text of each file, by its name */
export function programsOf(release: string): Map<string, string> {
  const load = (file: string) => createRequire(import.meta.url)(join(release, 'test', file));
  const samplesOf = (page: string): string => codeBlocks(join(release, page), 'ts').join('\n');
  const { README_APP, ...documents } = { ...load('packages/readme.ts'), ...load('client/backups/sample.ts') };
  const examples = globSync(join(release, 'examples/*.ts'));
  return new Map<string, string>([
    ...Object.entries<() => string>(documents).map(([name, text]) => [`${name}.ts`, text()] as const),
    ...SELF_CONTAINED.map((name) => [`${name}-page.ts`, samplesOf(`docs/integrate/${name}.md`)] as const),
    ...examples.map((file) => [basename(file), readFileSync(file, 'utf8')] as const),
    ['backups-app.ts', BACKUPS_APP],
    ['app.js', README_APP],
    ['readme.mts', samplesOf('README.md')],
  ]);
}

export function afterUpgradeSteps(programs: ReadonlyMap<string, string>): Map<string, string> {
  const upgraded = new Map(programs);
  for (const exception of EXCEPTIONS) {
    if ('program' in exception) upgraded.delete(exception.program);
    else
      for (const [name, text] of upgraded) upgraded.set(name, text.replaceAll(exception.from, exception.to));
  }
  return upgraded;
}
