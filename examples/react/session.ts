/** Opens the signed-in user's notes, their backup key and their backups. */
import { type ConfirmOptions, openBackupAccount } from '@holdfast/client';
import { serverStorage } from '@holdfast/client/history';
import { exportedDatabase, openBackups } from '@holdfast/client/history/browser';
import { Dexie, type EntityTable } from 'dexie';
import 'dexie-export-import';
import { Photos } from './photos.ts';
import { fleetOptions } from './trial-fleet.ts';

export interface Note {
  id: number;
  text: string;
  /** The name of its photo's file. */
  photo?: string;
}

export type Session = Awaited<ReturnType<typeof openSession>>;

export async function openSession(user: string) {
  // Each user has a database and a folder of their own.
  const folder = `notes-${user}`;
  const photos = new Photos(folder);
  const db = new Dexie(folder) as Dexie & { notes: EntityTable<Note, 'id'> };
  db.version(1).stores({ notes: '++id' });

  const account = openBackupAccount({
    userId: user,
    remote: serverStorage({ url: '/history', headers: () => ({ authorization: `Bearer ${user}` }) }),
    passkeys: {
      relyingParty: { id: location.hostname, name: 'Notes' },
      user: { name: user, displayName: user },
    },
    // Your app asks for a fresh sign-in here. The trial has no passwords, so the name stands in for one.
    verifyPerson: () => prompt('Sign in again: what is your user name?') === user,
    ...fleetOptions(user),
  });

  const database = exportedDatabase({
    name: 'notes.json',
    export: () => db.export(),
    import: (data) => db.import(data, { clearTablesBeforeImport: true }),
    isEmpty: async () => (await db.notes.count()) === 0,
  });
  const backups = openBackups({ account, folder, database });
  await backups.start();

  async function addNote(text: string, photo: File) {
    if (photo.size === 0) await db.notes.add({ text });
    else await db.notes.add({ text, photo: await photos.save(photo) });
  }

  async function deleteNote({ id, photo }: Note) {
    await db.notes.delete(id);
    if (photo === undefined) return;
    // A file that vanishes unannounced raises an alert.
    await backups.noteDeleted([photo]);
    await photos.remove(photo);
  }

  /** Backs up, and only then deletes the user's data from this browser. */
  async function signOut(options: ConfirmOptions) {
    const result = await account.signOut(options);
    if (result.kind !== 'done') return result;
    await db.delete();
    await photos.removeFolder();
    localStorage.removeItem('user');
    location.reload();
    return result;
  }

  return { user, account, backups, notes: db.notes, photos, addNote, deleteNote, signOut };
}
