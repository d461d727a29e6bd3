/** The texts of backing up and restoring, a part of texts.ts. */
import { describeSeconds, formatDate, shortRecipient } from '../../device/format.ts';
import { counted, filesAndSize, size, time } from './format.ts';

export const fileTexts = {
  backUp: {
    title: 'Back up',
    files: 'Choose files',
    folder: 'Choose a folder',
    drop: 'or drop them here',
    withoutEmpty: 'Your browser skips empty folders, unless you drop the folder here.',
    unlock: 'You unlock only once in this browser, until you sign out.',
    chosen: filesAndSize,
    all: (count: number) => `Show all ${count}`,
    encrypted: 'Wherever you save it, your backup is encrypted: nobody else can read it.',
    other: 'Choose different files',
    start: 'Encrypt and save',
    download: 'Encrypt and download',
    working: 'Encrypting',
    done: 'Backup saved',
    doneLead: (place: string, bytes: number) => `${size(bytes)} in ${place}`,
    moveIt: 'Then move it somewhere safe, away from this device.',
    nothing: 'This folder is empty.',
    paused: 'Backups are paused',
    replaced: 'Your key was replaced on another device. Unlock to back up with the new one.',
    notSaved: 'Nothing was saved under the old key. Save again.',
    again: 'Back up more',
  },

  download: {
    title: 'Check your downloads',
    lead: 'This page cannot see whether your browser has saved the file. Look for:',
    found: 'I have the file',
    again: 'Download it again',
  },

  restore: {
    title: 'Restore',
    lead: 'Where is your backup?',
    choose: 'In a file',
    chooseFolder: 'In a folder',
    unvouched: 'Anybody could have made this backup. Restore it only if you trust where it was kept.',
    useFolder: 'If it has a folder, choose that instead.',
    skipped: (count: number) =>
      `Skipped as damaged, unfinished or made with another key: ${counted(count, 'newer backup')}.`,
    incomplete: (count: number) => `Missing or changed during this backup: ${counted(count, 'file')}.`,
    withKey: 'Restore with a printed key',
    unlock: 'Unlock your backup',
    ready: 'Ready to restore',
    earlier: 'Made with an earlier key',
    unconfirmed: 'Made with this key, which the vault cannot confirm now',
    earlierLead: 'If that key was stolen, the thief can have read or made this backup, whatever its date.',
    vouched: 'Made by one of your devices',
    about: (atMs: number | undefined, record: Parameters<typeof filesAndSize>[0]) =>
      `${atMs === undefined ? '' : `${time(atMs)} · `}${filesAndSize(record)}`,
    start: 'Restore my files',
    anyway: 'Restore anyway',
    download: 'Download my files instead',
    working: 'Decrypting',
    done: 'Your files are back',
    doneLead: (count: number, place: string) => `${counted(count, 'file')} in ${place}`,
    archive: 'Open it to get your files. They are no longer encrypted.',
    links: (count: number) => `Browsers cannot restore links: ${count} left out.`,
    folder: (ms: number) => `Restored ${formatDate(ms).replace(':', '.')}`,
    compressed: 'This backup is compressed. Restore it with the command “holdfast restore”.',
    damaged: 'This backup is damaged. Nothing was saved.',
    /** Why the account's key opens none of the chosen backups. */
    otherKey: {
      earlier:
        'This backup belongs to an earlier key, from before a reset or a deletion. The printed key of that time opens it.',
      foreign: 'This backup belongs to another account. Sign in to that one, or use its printed key.',
      unknown:
        'Your key does not open this backup. If it belongs to an earlier key, the printed key of that time opens it. Otherwise it is damaged, or not yours.',
    },
    /** Why a printed key opens none of them. */
    wrongKey: {
      mistyped: (group: number) => `This key is mistyped. Compare its group ${group} with your paper.`,
      other: (recipient: string) =>
        `This is another key, unless several characters are wrong. This backup needs the key named ${shortRecipient(recipient)}. Look for it among the earlier keys on your sheet.`,
      unknown:
        'This key does not open this backup. Check it for typing errors, and try the earlier keys on your sheet.',
    },
    other: 'Choose a different backup',
    noBackup: (name: string) => `${name} is not a backup.`,
    noneInFolder: (name: string) => `There is no backup in the folder ${name}.`,
  },

  store: {
    title: 'Cloud storage (S3)',
    address: 'Address',
    addressHint: 'Like s3.eu-central-1.amazonaws.com',
    bucket: 'Bucket',
    bucketHint: 'Like my-bucket/laptop',
    region: 'Region',
    keyId: 'Access key ID',
    secret: 'Secret access key',
    kept: 'This page does not save these keys.',
    working: 'Connecting',
    save: 'Encrypt and upload to cloud storage',
    from: 'In cloud storage',
    find: 'Find my backups',
    choose: 'Which backup?',
    backup: (timeMs: number, bytes: number) => `${time(timeMs)}, ${size(bytes)}`,
    none: 'No backups here.',
    noAddress: 'Type an address and a bucket.',
    unreachable: (page: string) =>
      `No answer. Check the bucket’s name, and that its CORS settings allow ${page}.`,
    interrupted: 'The connection to your cloud storage broke. Nothing was saved. Try again.',
    refused: 'The storage refuses these keys.',
    missing: 'No such bucket or backup.',
  },

  progress: (done: number, total: number, perSecond: number) =>
    `${size(done)} of ${size(total)}${perSecond > 0 ? `, ${describeSeconds((total - done) / perSecond)} left` : ''}`,
};
