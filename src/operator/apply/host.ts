/** One machine during `holdfast deploy apply`: locks it, sends it files, and runs its installer. */
import { dirname } from 'node:path';
import { say } from '#platform/output';
import { fail } from '#protocol/base';
import { formatChecksums } from '../deployment/machines/checksums.ts';
import { TOKEN_FOLDERS } from '../deployment/machines/delivered-tokens.ts';
import type { Target } from '../deployment/machines/inventory.ts';
import { CHECK_SCRIPT } from '../deployment/release/program-files.ts';
import type { MachineChanges } from './changes.ts';
import type { LocalFolder } from './local-folder.ts';
import { PENDING_FILE, SENT_FILE, STAGED_TOKEN_FILE } from './machine-state.ts';
import { RemoteNode } from './remote-node.ts';
import { IDLE_SECONDS, quoted, type RemoteShell } from './remote-shell.ts';

/** The folder for uploads, in the machine's copy of the folder. */
const INCOMING = '.incoming';
/** How long a run that has just ended may take to free its lock. */
const LOCK_GRACE_SECONDS = 5;
const DELETE_TOKEN_FILES = `rm -rf ${STAGED_TOKEN_FILE} ${TOKEN_FOLDERS.join(' ')}`;

export class Host {
  readonly target: Target;
  readonly folder: LocalFolder;
  /** For a machine whose kind is `node`. */
  readonly node: RemoteNode;
  readonly #shell: RemoteShell;

  constructor(target: Target, folder: LocalFolder, shell: RemoteShell) {
    this.target = target;
    this.folder = folder;
    this.node = new RemoteNode(target, folder, shell);
    this.#shell = shell;
  }

  /**
   * Takes the machine's lock, which lasts as long as the connection and any installer that it has started.
   * @param waitSeconds how long to wait for it at most. The lock of a vanished laptop ends by itself.
   * @throws `overloaded` if somebody else has it
   */
  async lock(waitSeconds = 0): Promise<void> {
    const { name, remoteFolder } = this.target;
    const file = `/run/holdfast-apply${remoteFolder.replaceAll('/', '-')}.lock`;
    const take = async (seconds: number): Promise<boolean> => {
      const { status } = await this.#shell.run(`umask 022; exec 8>${file}; flock --wait ${seconds} 8`);
      return status === 0;
    };
    if (await take(LOCK_GRACE_SECONDS)) return;
    const seconds = Math.min(waitSeconds, IDLE_SECONDS + LOCK_GRACE_SECONDS);
    if (seconds > 0) {
      say(`${name} is locked. If a run was interrupted there, its lock ends within two minutes.`);
      if (await take(seconds)) return;
    }
    fail('overloaded', `${name}: another "holdfast deploy apply" is at work there`);
  }

  /**
   * Has the machine's installer compare what runs with its folder. The installers of release 0.9 cannot do that.
   * @returns a sentence for each difference
   */
  async check(): Promise<string[]> {
    if (!this.folder.files.has(CHECK_SCRIPT)) return [];
    // Docker warns on standard error, so that is read only after a failure.
    const command = this.#installerCommand(['--check']);
    const { status, output } = await this.#shell.run(`${command} 2>/dev/null || ${command}`);
    const faults = output.split('\n').filter((line) => line !== '');
    return status === 0 ? faults : [`its installer cannot check it: ${faults.at(-1)}`];
  }

  /** Removes what earlier runs have left: an unfinished upload, and archives that this run does not use. */
  async removeLeftovers({ send }: MachineChanges): Promise<void> {
    const { archives, files } = this.folder;
    const unused = archives.filter((name) => !files.has(name) || send.includes(name));
    await this.#shell.read(this.#removalCommand([INCOMING, ...unused]));
  }

  /**
   * Copies the files beside the machine's folder, and verifies them. Nothing reads them there. Call `removeLeftovers`
   * first. However the connection ends, the machine then removes the upload and the archives.
   */
  async upload({ send }: MachineChanges): Promise<void> {
    const { remoteFolder } = this.target;
    const incoming = `${remoteFolder}/${INCOMING}`;
    await this.#shell.atExit(this.#removalCommand([INCOMING, ...this.folder.archives]));
    await this.#shell.read(`mkdir -p ${remoteFolder} && chmod 0700 ${remoteFolder} && mkdir ${incoming}`);
    if (send.length === 0) return;
    await this.#shell.read(`(cd ${incoming} && mkdir -p -- ${foldersOf(send)})`);
    for (const path of send) await this.#shell.upload(this.folder.pathOf(path), `${incoming}/${path}`);
    const checksums = new Map([...this.folder.files].filter(([path]) => send.includes(path)));
    await this.#shell.read(
      `(cd ${incoming} && printf %s ${quoted(formatChecksums(checksums))} | sha256sum --check --quiet)`,
    );
  }

  /** Moves the uploaded files into the machine's folder. If that is interrupted, the next run sends the rest. */
  async commit({ send, remove, token }: MachineChanges): Promise<void> {
    const commands = [`echo yes >${PENDING_FILE}`, `${this.#printChecksums} >>${SENT_FILE}`];
    // Keep the token's files only if their upload was complete, and they have never been installed.
    if (token !== 'staged') commands.push(DELETE_TOKEN_FILES);
    for (const path of remove) commands.push(`rm -f -- ${quoted(path)}`);
    if (send.length > 0) commands.push(`mkdir -p -- ${foldersOf(send)}`);
    for (const path of send) commands.push(`mv -fT -- ${quoted(`${INCOMING}/${path}`)} ${quoted(path)}`);
    commands.push(`rm -r ${INCOMING}`, 'sync -f .');
    if (token === 'to-send')
      commands.push(`echo ${quoted(this.target.token?.name ?? '')} >${STAGED_TOKEN_FILE}`, 'sync -f .');
    await this.#runInFolder(commands);
  }

  /**
   * Runs the folder's installer, and shows its output.
   * @param isShown selects the lines to show
   * @returns its exit code
   */
  async install(flags: readonly string[], isShown: (line: string) => boolean = () => true): Promise<number> {
    const { status } = await this.#shell.run(this.#installerCommand(flags), (line) => {
      if (isShown(line)) say(`${this.target.name}: ${line}`);
    });
    return status;
  }

  /** Runs the installer as `install` does, but at this terminal, so that custodians can type their cards. */
  installAtTerminal(flags: readonly string[]): Promise<number> {
    return this.#shell.interact(this.#installerCommand(flags));
  }

  /**
   * Notes that the folder is installed. It deletes the archives, and the folder's copy of the token, which the node
   * must never get again.
   */
  async finish(): Promise<void> {
    await this.#runInFolder([
      DELETE_TOKEN_FILES,
      ...this.folder.archives.map((name) => `rm -f ${name}`),
      `${this.#printChecksums} >${SENT_FILE}`,
      `rm -f ${PENDING_FILE}`,
    ]);
  }

  /** A command that prints the checksums of the local folder. */
  get #printChecksums(): string {
    return `printf %s ${quoted(formatChecksums(this.folder.files))}`;
  }

  #removalCommand(names: readonly string[]): string {
    return `rm -rf ${names.map((name) => `${this.target.remoteFolder}/${name}`).join(' ')}`;
  }

  #installerCommand(flags: readonly string[]): string {
    return `sh ${this.target.remoteFolder}/install.sh ${flags.join(' ')}`;
  }

  async #runInFolder(commands: readonly string[]): Promise<void> {
    await this.#shell.read(`(set -e; cd ${this.target.remoteFolder}\n${commands.join('\n')})`);
  }
}

const foldersOf = (paths: readonly string[]): string =>
  [...new Set(paths.map(dirname))].map(quoted).join(' ');
