/** One machine during `holdfast deploy apply`: looks at what it has, sends it files, and runs its installer. */
import { dirname } from 'node:path';
import { INSTALLING_FILE } from '#platform/installation';
import { say } from '#platform/output';
import { readText } from '#platform/system';
import { fail } from '#protocol/base';
import { CHECKSUMS_FILE, formatChecksums, parseChecksums } from '../deployment/machines/checksums.ts';
import { TOKEN_FOLDERS } from '../deployment/machines/delivered-tokens.ts';
import type { Target } from '../deployment/machines/inventory.ts';
import type { Changes, Found } from './changes.ts';
import type { LocalFolder } from './local-folder.ts';
import { quoted, type RemoteShell } from './remote-shell.ts';

/** The exit codes of deploy/ready.mjs. Any other code means that the node does not answer, or is still starting. */
const NODE_STATES = {
  0: 'ready',
  10: 'waits-for-custodians',
  11: 'waits-for-others',
  12: 'quarantined',
  13: 'quarantined',
} as const;
export type NodeState = (typeof NODE_STATES)[keyof typeof NODE_STATES] | 'unsettled';

/** Hidden files in the machine's copy of the folder. */
const INCOMING = '.incoming';
const PENDING = '.pending';
const SENT = '.sent';
const STAGED_TOKEN = '.token';

export class Host {
  readonly target: Target;
  readonly folder: LocalFolder;
  readonly #shell: RemoteShell;

  constructor(target: Target, folder: LocalFolder, shell: RemoteShell) {
    this.target = target;
    this.folder = folder;
    this.#shell = shell;
  }

  /**
   * Takes the machine's lock, which lasts as long as the connection and any installer that it has started.
   * @throws `overloaded` if somebody else has it
   */
  async lock(): Promise<void> {
    const { name, remoteFolder } = this.target;
    const file = `/run/holdfast-apply${remoteFolder.replaceAll('/', '-')}.lock`;
    const { status } = await this.#shell.run(`umask 022; exec 8>${file}; flock --wait 5 8`);
    if (status !== 0) fail('overloaded', `${name}: another "holdfast deploy apply" is at work there`);
  }

  /** Reads what the machine has, and changes nothing. */
  async inspect(): Promise<Found> {
    const { record, remoteFolder, config, isCompose, kind } = this.target;
    const text = async (file: string): Promise<string | undefined> =>
      (await this.#shell.read(`[ ! -e ${file} ] || cat ${file}`)) || undefined;
    const listing = `[ ! -d ${remoteFolder} ] || (cd ${remoteFolder} && find . -path './.*' -prune -o -type f -printf '%P\\0' | xargs -0r sha256sum)`;
    const known = `${await text(`${remoteFolder}/${CHECKSUMS_FILE}`)} ${await text(`${remoteFolder}/${SENT}`)}`;
    const configListing = await this.#shell.read(
      `[ ! -e ${config.installed} ] || sha256sum ${config.installed}`,
    );
    const replaced =
      kind === 'node'
        ? await (isCompose ? this.#composeInstallation(text) : this.#systemdInstallation(text))
        : undefined;
    return {
      revision: await text(`${record}/revision`),
      attempted: await text(`${record}/revision.attempted`),
      isPending: (await text(`${remoteFolder}/${PENDING}`)) !== undefined,
      files: parseChecksums(await this.#shell.read(listing)),
      known: new Set(known.match(/[0-9a-f]{64}/g)),
      config: parseChecksums(configListing).get(config.installed),
      replaced: replaced === undefined ? undefined : Number(replaced),
      installedToken: await text(`${record}/token`),
      stagedToken: await text(`${remoteFolder}/${STAGED_TOKEN}`),
      hasVolumes: isCompose && kind === 'node' && (await this.#hasInCompose('volume ls')),
    };
  }

  /** Copies the files beside the machine's folder, and verifies them. Nothing reads them there. */
  async upload({ send }: Changes): Promise<void> {
    const { remoteFolder } = this.target;
    const incoming = `${remoteFolder}/${INCOMING}`;
    await this.#shell.read(
      `mkdir -p ${remoteFolder} && chmod 0700 ${remoteFolder} && rm -rf ${incoming} && mkdir ${incoming}`,
    );
    if (send.length === 0) return;
    await this.#shell.read(`(cd ${incoming} && mkdir -p -- ${foldersOf(send)})`);
    for (const path of send) await this.#shell.upload(this.folder.pathOf(path), `${incoming}/${path}`);
    const checksums = new Map([...this.folder.files].filter(([path]) => send.includes(path)));
    await this.#shell.read(
      `(cd ${incoming} && printf %s ${quoted(formatChecksums(checksums))} | sha256sum --check --quiet)`,
    );
  }

  /** Moves the uploaded files into the machine's folder. If that is interrupted, the next run sends the rest. */
  async commit({ send, remove, token }: Changes): Promise<void> {
    await this.#inFolder([
      `echo yes >${PENDING}`,
      `printf %s ${quoted(formatChecksums(this.folder.files))} >>${SENT}`,
      // Keep the token's files only if their upload was complete, and they have never been installed.
      ...(token === 'staged' ? [] : [`rm -rf ${STAGED_TOKEN} ${TOKEN_FOLDERS.join(' ')}`]),
      ...remove.map((path) => `rm -f -- ${quoted(path)}`),
      ...(send.length === 0 ? [] : [`mkdir -p -- ${foldersOf(send)}`]),
      ...send.map((path) => `mv -fT -- ${quoted(`${INCOMING}/${path}`)} ${quoted(path)}`),
      `rm -r ${INCOMING}`,
      'sync -f .',
      ...(token === 'to-send'
        ? [`echo ${quoted(this.target.token?.name ?? '')} >${STAGED_TOKEN}`, 'sync -f .']
        : []),
    ]);
  }

  /**
   * Runs the folder's installer, and shows its output.
   * @param isShown selects the lines to show
   * @returns its exit code
   */
  async install(
    options: readonly string[],
    isShown: (line: string) => boolean = () => true,
  ): Promise<number> {
    const show = (line: string): void => void (isShown(line) && say(`${this.target.name}: ${line}`));
    return (await this.#shell.run(this.#installer(options), show)).status;
  }

  /** Runs the installer as `install` does, but at this terminal, so that custodians can type their cards. */
  installAtTerminal(options: readonly string[]): Promise<number> {
    return this.#shell.interact(this.#installer(options));
  }

  /** Notes that the folder is installed, and deletes its copy of the token, which the node must never get again. */
  async finish(): Promise<void> {
    await this.#inFolder([
      `rm -rf ${STAGED_TOKEN} ${TOKEN_FOLDERS.join(' ')}`,
      `printf %s ${quoted(formatChecksums(this.folder.files))} >${SENT}`,
      `rm -f ${PENDING}`,
    ]);
  }

  /** Asks the node at its metrics listener, which also answers while the node waits for its PIN. */
  async nodeState(): Promise<{ readonly state: NodeState; readonly mayVote: boolean }> {
    const { isCompose, remoteFolder } = this.target;
    const node = isCompose
      ? 'docker compose exec -T server node'
      : '/opt/holdfast/current/node_modules/node-linux-*/bin/node';
    const script = quoted(readText(this.folder.pathOf('ready.mjs')));
    const enter = isCompose ? `cd ${remoteFolder} && ` : '';
    const { status, output } = await this.#shell.run(
      `(${enter}printf %s ${script} | ${node} --input-type=module - /etc/holdfast/node.json)`,
    );
    const state = NODE_STATES[status as keyof typeof NODE_STATES] ?? 'unsettled';
    const [, membership] = /"membership":"(\w+)"/.exec(output) ?? [];
    if (membership !== undefined && !output.includes('waits-for-store'))
      return { state, mayVote: membership === 'voting' };
    // A core keeps its membership while its server is down, and would lose it with a restart.
    const coreRuns = isCompose
      ? `[ -n "$(${enter}docker compose ps -q core)" ]`
      : 'systemctl is-active holdfast-core';
    return { state, mayVote: (await this.#shell.run(coreRuns)).status === 0 };
  }

  /** Has the custodians type their cards at this terminal. */
  async unlock(): Promise<void> {
    const { isCompose, remoteFolder } = this.target;
    const holdfast = isCompose
      ? `cd ${remoteFolder} && docker compose exec core holdfast`
      : '/usr/local/bin/holdfast';
    await this.#shell.interact(`${holdfast} custodian give --all`);
  }

  /** Keeps the flag of `announce` fresh while this connection's shell lives, and removes it afterwards. */
  async watchFlag(): Promise<void> {
    const refresh = `while kill -0 $$; do touch -c ${this.#flag}; sleep 1; done; rm -f ${this.#flag}`;
    await this.#shell.read(`(${refresh}) >/dev/null 2>&1 &`);
  }

  /** Makes the node tell other admins that it may restart at any moment. */
  async announce(): Promise<void> {
    await this.#shell.read(`touch ${this.#flag}`);
  }

  async withdraw(): Promise<void> {
    await this.#shell.read(`rm -f ${this.#flag}`);
  }

  get #flag(): string {
    return `${this.target.record}/${INSTALLING_FILE}`;
  }

  #installer(options: readonly string[]): string {
    return `sh ${this.target.remoteFolder}/install.sh ${options.join(' ')}`;
  }

  /** Whether a listing of Docker shows anything of the node's project. */
  async #hasInCompose(listing: 'ps --all' | 'volume ls'): Promise<boolean> {
    const filter = `label=com.docker.compose.project=holdfast-${this.target.name}`;
    return (await this.#shell.run(`docker ${listing} --quiet --filter ${filter} 2>/dev/null`)).output !== '';
  }

  async #inFolder(commands: readonly string[]): Promise<void> {
    await this.#shell.read(`(set -e; cd ${this.target.remoteFolder}\n${commands.join('\n')})`);
  }

  /** @returns how often the installed node's token had been replaced */
  async #systemdInstallation(
    text: (file: string) => Promise<string | undefined>,
  ): Promise<string | undefined> {
    const { name, record, ssh } = this.target;
    const [node, replaced] = (await text(`${record}/installed`))?.split('\n') ?? [];
    if (node !== undefined && !node.startsWith(`${name} `))
      fail('not-allowed', `${name}: ${ssh} runs ${node}`);
    return replaced;
  }

  /** @returns how often the installed node's token had been replaced */
  async #composeInstallation(
    text: (file: string) => Promise<string | undefined>,
  ): Promise<string | undefined> {
    const { name, remoteFolder } = this.target;
    const replaced = await text(`${remoteFolder}/.installed/replaced`);
    if (replaced === undefined && (await this.#hasInCompose('ps --all')))
      fail(
        'configuration',
        `${name} runs from another folder than ${remoteFolder}: name that folder in machines.${name}.folder`,
      );
    return replaced;
  }
}

const foldersOf = (paths: readonly string[]): string =>
  [...new Set(paths.map(dirname))].map(quoted).join(' ');
