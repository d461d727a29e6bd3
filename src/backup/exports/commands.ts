/** The commands for a person's device. */
import type { Commands } from '#platform/output';

/** Returns the arguments of this process, with names that are not UTF-8 made usable. */
export async function readArguments(): Promise<string[]> {
  const args = process.argv.slice(2);
  const isDamaged = args.some((word) => word.includes('\ufffd'));
  return isDamaged ? (await import('../cli/raw-arguments.ts')).withRawNames(args) : args;
}

/** Opens a folder or a bucket. An operator's snapshots are stored in the same way as backups. */
export const openStorage = async (folderOrUrl: string) =>
  (await import('../storage/open-target.ts')).openTarget(folderOrUrl);

export const everydayCommands: Commands = {
  setup: {
    about: 'connect this device to an existing fleet, and sign in',
    load: async () => (await import('../cli/setup.ts')).setup(),
  },
  backup: { about: 'back up a folder', load: async () => (await import('../cli/backup.ts')).backup() },
  backups: { about: 'list your backups', load: async () => (await import('../cli/versions.ts')).backups() },
  schedule: {
    about: 'back up a folder regularly',
    load: async () => (await import('../cli/schedule.ts')).schedule(),
  },
  restore: { about: 'restore a backup', load: async () => (await import('../cli/restore.ts')).restore() },
  check: {
    about: 'test that a backup can be restored',
    load: async () => (await import('../cli/restore.ts')).check(),
  },
  status: {
    about: 'show your last backups, guesses left and account history',
    load: async () => (await import('../cli/status.ts')).status(),
  },
};

export const keyCommands: Commands = {
  passcode: {
    about: 'change your passcode',
    load: async () => (await import('../cli/passcode.ts')).passcode(),
  },
  rotate: {
    about: 'replace your key after losing a device',
    load: async () => (await import('../cli/rotate.ts')).rotate(),
  },
  'recovery-code': {
    about: 'make, check or use a recovery code',
    load: async () => (await import('../cli/recovery-code.ts')).recoveryCode(),
  },
  passkey: {
    about: 'add, list or remove passkeys',
    load: async () => (await import('../cli/passkey.ts')).passkey(),
  },
  contact: {
    about: 'add, list, remove or use recovery contacts',
    load: async () => (await import('../cli/contact.ts')).contact(),
  },
  cancel: {
    about: 'cancel an announced replacement or deletion',
    load: async () => (await import('../cli/cancel.ts')).cancel(),
  },
  move: {
    about: 'move your backup key to a newer fleet',
    load: async () => (await import('../cli/move.ts')).move(),
  },
  delete: {
    about: 'delete your backup key from the fleet',
    load: async () => (await import('../cli/delete.ts')).deletion(),
  },
  key: {
    about: 'print the backup key, for other tools',
    load: async () => (await import('../cli/key.ts')).key(),
  },
  exec: {
    about: 'run restic, borg or rclone with a password from your key',
    load: async () => (await import('../cli/exec.ts')).exec(),
  },
  key64: {
    about: 'use a 64-digit key instead of a fleet',
    load: async () => (await import('../cli/key64.ts')).key64(),
  },
};
