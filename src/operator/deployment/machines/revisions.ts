/**
 * Numbers the versions of each machine's folder. A folder lists all its earlier revisions, so an installer recognises
 * an older folder, and one from another copy of the deployment, without a clock (deploy/install-revision.sh).
 */
import { cpSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { shellVariables } from '#platform/deployment';
import { checksumOf } from '#platform/installation';
import { readConfiguration, readText, writeAtomically } from '#platform/system';
import { jsonText } from '#protocol/base';
import * as v from '#protocol/schema';
import { shareFileName } from '../../ceremony/cards/share-files.ts';
import type { Deployment } from '../deployment.ts';
import { publisherOf } from '../fleet-lineage/links.ts';
import { CEREMONIES, type Files, inside, PUBLISHER, shownPath, within } from '../layout.ts';
import { hasRecordedSettings } from '../plan/digests.ts';
import {
  CHECKSUMS_FILE,
  type Checksums,
  currentChecksums,
  formatChecksums,
  generatedChecksums,
  parseChecksums,
} from './checksums.ts';
import { markDelivered } from './delivered-tokens.ts';
import type { Machine } from './machines.ts';

const REVISIONS_FILE = `${CEREMONIES}/revisions.json`;
/** The folder for copies of manually edited files that were overwritten when a machine's folder was regenerated. */
const EDITS = 'edits';

export const historySchema = v.object({
  /** The folder's revisions, oldest first. Each is a number and a prefix of the folder's digest. */
  revisions: v.array(v.string()),
  /** The checksums of the files that release 0.8 or earlier generated. Its installers kept no record. */
  inherited: v.array(v.string()),
});
type History = v.Output<typeof historySchema>;

function readHistories({ at }: Deployment): Record<string, History> {
  const file = at(REVISIONS_FILE);
  return existsSync(file) ? readConfiguration(file, v.record(v.string(), historySchema)).value : {};
}

/** The revision of one machine's folder. Nothing is written before `save`. */
export class Revision {
  readonly machine: Machine;
  readonly id: string;
  readonly history: History;
  /** The checksums of the generated files. */
  readonly checksums: Checksums;
  readonly #deployment: Deployment;
  /** The deployment that stores the history. For the publisher it is the first one: successive fleets share it. */
  readonly #owner: Deployment;
  readonly #saved: History | undefined;
  readonly #onDisk: Checksums;
  /** The files on disk that somebody has changed since they were generated. */
  readonly #edited: readonly string[];

  /** @param files all generated files of the deployment */
  constructor(deployment: Deployment, machine: Machine, files: Files) {
    this.machine = machine;
    this.#deployment = deployment;
    this.#owner = machine.kind === PUBLISHER ? publisherOf(deployment) : deployment;
    this.#saved = readHistories(this.#owner)[this.#key];
    this.#onDisk = currentChecksums(this.#at('.'));
    this.checksums = generatedChecksums(inside(machine.folder, files));
    this.#edited = this.#findEdits();

    const unedited = [...this.#onDisk].filter(([path]) => !this.#edited.includes(path));
    const { revisions = [], inherited = unedited.map(([, checksum]) => checksum) } = this.#saved ?? {};
    const digest = checksumOf(formatChecksums(this.checksums)).slice(0, 12);
    const last = revisions.at(-1);
    this.id = last?.endsWith(digest) ? last : `${revisions.length + 1}-${digest}`;
    this.history = { revisions: this.id === last ? revisions : [...revisions, this.id], inherited };
  }

  /** The files that tell the installer about this revision, by their paths in the deployment's folder. */
  get files(): Files {
    const { revisions, inherited } = this.history;
    return within(this.machine.folder, {
      [CHECKSUMS_FILE]: formatChecksums(this.checksums),
      'revision.env': shellVariables({
        revision: this.id,
        revisions: revisions.join(' '),
        inherited_checksums: inherited.join(' '),
      }),
    });
  }

  /** Whether the folder on disk is this revision, with all its files. */
  get isWritten(): boolean {
    const own = generatedChecksums(inside(this.machine.folder, this.files));
    return (
      [...own].every(([path, checksum]) => this.#onDisk.get(path) === checksum) &&
      [...this.checksums.keys()].every((path) => this.#onDisk.has(path))
    );
  }

  get warnings(): string[] {
    return this.#edited.map((path) => {
      const [file, copy] = [this.#at(path), this.#copyOf(path)].map((one) =>
        shownPath(this.#deployment, one),
      );
      return `${file} was edited by hand, and is replaced. Its copy is ${copy}. Put that change into the deployment file.`;
    });
  }

  /** Saves the history, and keeps a copy of each edited file. Call it before the folder is written. */
  save(): void {
    for (const path of this.#edited) cpSync(this.#at(path), this.#copyOf(path));
    // Before release 0.9, the delivery of tokens was not recorded. Assume that this one has reached its host.
    const { token } = this.machine;
    if (token && this.#saved === undefined && this.#onDisk.has(`etc/${shareFileName(token.name)}`))
      markDelivered(this.#deployment, token.name);
    const histories = { ...readHistories(this.#owner), [this.#key]: this.history };
    writeAtomically(this.#owner.at(REVISIONS_FILE), jsonText(histories), { isPublic: true });
  }

  get #key(): string {
    return this.machine.kind === 'node' ? this.machine.folder : this.machine.kind;
  }

  #at(path: string): string {
    return this.#deployment.at(join(this.machine.folder, path));
  }

  #copyOf(path: string): string {
    return this.#deployment.at(
      join(EDITS, this.machine.name, `${path}.${this.#onDisk.get(path)?.slice(0, 8)}`),
    );
  }

  #findEdits(): string[] {
    const wouldChange = (path: string): boolean =>
      this.#onDisk.has(path) && this.#onDisk.get(path) !== this.checksums.get(path);
    if (this.#onDisk.has(CHECKSUMS_FILE))
      return [...parseChecksums(readText(this.#at(CHECKSUMS_FILE)))]
        .filter(([path, generated]) => wouldChange(path) && this.#onDisk.get(path) !== generated)
        .map(([path]) => path);
    // The folder has no checksums file. Release 0.8 recorded only a digest of a node's settings, so compare with
    // that.
    const { kind, name, config } = this.machine;
    const isEdited =
      kind === 'node' && wouldChange(config.generated) && !hasRecordedSettings(this.#deployment, name);
    return isEdited ? [config.generated] : [];
  }
}
