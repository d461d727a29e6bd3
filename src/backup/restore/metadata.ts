/**
 * Sets owners, permissions and times of restored files. Some file systems refuse all of them, so refusals are
 * counted.
 *
 * Owners are set only if root asks for it, and the set-id bits of files with them. (Attack: somebody asks an administrator
 * to restore a folder with a program that then runs as root.)
 */
import { chmodSync, lchownSync, lstatSync } from 'node:fs';
import { fsPath } from '../files/disk.ts';
import { type Entry, splitPath } from '../format/tar/entry.ts';
import { type NotRestored, whyRefused } from './placement.ts';
import { Times } from './times.ts';

const SET_ID = 0o6000;

export class Metadata {
  refused: number;
  readonly #owners: boolean;
  readonly #uid = process.geteuid?.();
  readonly #groups = process.getgroups?.() ?? [];
  readonly #times = new Times();
  readonly #differences: NotRestored[] = [];
  /** The owner of the folder that was backed up. Whoever restores takes that place. */
  #folderUid: number | undefined;
  #lost = 0;

  /** @param owners whether to restore the files' owners */
  constructor(owners: boolean, refused = 0) {
    this.#owners = owners;
    this.refused = refused;
  }

  /** Call it first, because changing the owner clears set-id bits and capabilities. */
  setOwner(path: string, entry: Entry): void {
    const { uid, gid } = entry;
    if (this.#owners) return this.#tolerate(() => lchownSync(fsPath(path), uid, gid));
    if (this.#uid === undefined) return;
    this.#folderUid ??= uid;
    const hasSetId = modeWithoutSetId(entry) !== entry.mode;
    if (this.#uid === 0) this.#lost += uid !== 0 || hasSetId ? 1 : 0;
    else if (uid !== this.#uid && uid !== this.#folderUid) this.#report(entry, `it belonged to user ${uid}`);
    else if (hasSetId)
      this.#report(entry, 'only root can restore its set-id bits or capabilities (--owners)');
    // A group with the number of its user is that user's private group, which changes with the owner.
    if (gid === uid && uid !== this.#uid) return;
    if (this.#uid === 0 || this.#groups.includes(gid)) this.#tolerate(() => setGroup(path, gid));
    else if (gid !== uid) this.#report(entry, `it belonged to group ${gid}, of which you are no member`);
  }

  /** Call it when nothing more is written to the file or into the folder. */
  setTime(path: string, entry: Entry): void {
    this.#tolerate(() => {
      if (!this.#times.set(path, entry.mtimeNs)) this.#report(entry, 'this file system cannot hold its time');
    });
  }

  /** Call it after the last `setTime`, before permissions close a folder. */
  finishTimes(): void {
    this.#times.flush();
  }

  setMode(path: string, entry: Entry): void {
    this.#tolerate(() => chmodSync(fsPath(path), this.#owners ? entry.mode : modeWithoutSetId(entry)));
  }

  problems(): readonly NotRestored[] {
    const refused = `this file system refused owners, permissions or times of ${this.refused} entries`;
    const lost = `${this.#lost} files and folders belong to root now, and have no set-id bits or capabilities. --owners keeps all that`;
    const counted = [...(this.refused === 0 ? [] : [refused]), ...(this.#lost === 0 ? [] : [lost])];
    return [...counted.map((why) => ({ path: '.', why })), ...this.#differences];
  }

  #report({ path }: Entry, why: string): void {
    this.#differences.push({ path: splitPath(path).join('/') || '.', why });
  }

  #tolerate(set: () => void): void {
    try {
      set();
    } catch (error) {
      if (whyRefused(error) === undefined) throw error;
      this.refused += 1;
    }
  }
}

/** On a folder these bits give no rights: new files only get its group. */
const modeWithoutSetId = ({ kind, mode }: Entry): number => (kind === 'directory' ? mode : mode & ~SET_ID);

/** Some file systems refuse even the group that a file has already. */
function setGroup(path: string, gid: number): void {
  if (lstatSync(fsPath(path)).gid !== gid) lchownSync(fsPath(path), -1, gid);
}
