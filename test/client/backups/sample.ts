/** Makes one app of the samples in docs/integrate/backups.md. */
import { codeBlocks } from '../../docs/pages.ts';

const SAMPLES = [
  ...codeBlocks('docs/integrate/backups.md', 'ts'),
  ...['Several devices', 'Restore', 'Deleted data'].flatMap((chapter) =>
    codeBlocks('docs/integrate/backup-details.md', 'ts', chapter),
  ),
];

/** Returns the source of a module whose `startApp` takes what the page leaves to the app. */
export function backupsDocument(): string {
  const isImport = (line: string) => line.startsWith('import ');
  const lines = SAMPLES.join('\n').split('\n');
  const runSample = codeBlocks('docs/integrate/sdk.md', 'ts').find((code) => code.includes('function run('));
  return `${lines.filter(isImport).join('\n')}
import { rm } from 'node:fs/promises';
import type { BackupAccount } from '@holdfast/client';
import type { HistoryStorage } from '@holdfast/client/history';
${runSample}
export async function startApp(
  account: BackupAccount,
  remote: HistoryStorage,
  folder: string,
  ask: (question: string) => Promise<boolean>,
  showNotification: (id: string, message: string) => void,
) {
${lines.filter((line) => !isImport(line)).join('\n')}
  return { backups, database: () => db, scheduledBackup, restore, atStart, onAnswer, deletePhoto, erase, listDevices, deleteBackup, readPhoto };
}
`;
}
