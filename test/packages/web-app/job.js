import { openBackups } from '@holdfast/client/history/browser';
import { openAccount } from './account.js';

/**
 * Backs a note up if the job has one, and otherwise restores.
 * @returns the kind of each result, and the notes
 */
export async function runJob({ note, passcode, ...user }, { database, add, all }) {
  const account = openAccount(user);
  const backups = openBackups({ account, folder: user.userId, database });
  await backups.start();
  const results = [];
  if (note === undefined) {
    results.push(await account.unlock({ passcode }));
    results.push(await backups.restore({ accept: ['device-data'] }));
  } else {
    await add(note);
    results.push(await account.turnOn({ passcode }));
    results.push(await backups.backUp());
  }
  const kinds = results.map((result) => (result.kind === 'done' ? 'done' : JSON.stringify(result)));
  return [...kinds, ...(await all())];
}
