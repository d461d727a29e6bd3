/** The profile that an operator gives to users, and the lock on an operator's folder. */

export { withFolderLock, withLockFile } from '../files/folder-lock.ts';
export {
  type PublishedProfile,
  parseAs,
  profileWith,
  publishedSchema,
  readPublishedProfile,
} from '../files/profile.ts';
