/** The files that operators, witnesses and users hand to each other. */

export { withFolderLock } from '../files/folder-lock.ts';
export {
  type PublishedProfile,
  parseAs,
  profileWith,
  publishedSchema,
  readPublishedProfile,
} from '../files/profile.ts';
