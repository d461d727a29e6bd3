/** Inspects and removes the releases on a machine, with the functions of deploy/install-release.sh. */
import { type Checksums, parseChecksums } from '../deployment/machines/checksums.ts';
import { type CommandResult, quoted, type RemoteShell } from './remote-shell.ts';

export class RemoteReleases {
  readonly #link: string;
  readonly #script: string;
  readonly #shell: RemoteShell;

  /** @param script the text of install-release.sh, because the machine's copy of the folder may not have it yet */
  constructor(link: string, script: string, shell: RemoteShell) {
    this.#link = link;
    this.#script = script;
    this.#shell = shell;
  }

  /** Whether the link leads to a release, whichever it is. */
  async hasAny(): Promise<boolean> {
    const { status } = await this.#shell.run(`[ -f ${this.#link}/manifest.json ]`);
    return status === 0;
  }

  /** Whether the link leads to this release, and none of its files is damaged. */
  async hasIntact(measurement: string): Promise<boolean> {
    const { status } = await this.#run(`measurement=${measurement}; is_intact "$link"`);
    return status === 0;
  }

  /** Computes the checksums of the linked release's files. A file that cannot be read is left out. */
  async checksums(): Promise<Checksums> {
    const list = "find . -type f -printf '%P\\0' | xargs -0r sha256sum -- 2>/dev/null";
    return parseChecksums(await this.#shell.readLong(`cd ${this.#link}/ && ${list}`));
  }

  /** Does nothing while an installer runs there. A failure is ignored, because the installer tries it again. */
  async removeUnused(): Promise<void> {
    await this.#run('[ ! -d "$programs" ] || { lock_releases && remove_unused_releases; }');
  }

  #run(command: string): Promise<CommandResult> {
    return this.#shell.run(`link=${this.#link} sh -ec ${quoted(`${this.#script}\n${command}`)}`);
  }
}
