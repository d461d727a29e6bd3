/** The node on a machine: asks for its status, has it unlocked, and sets the flag with which admins take turns. */
import { INSTALLING_FILE } from '#platform/installation';
import { readText } from '#platform/system';
import type { Target } from '../deployment/machines/inventory.ts';
import type { LocalFolder } from './local-folder.ts';
import { type CommandResult, quoted, type RemoteShell } from './remote-shell.ts';

/** The exit codes of deploy/ready.mjs. Any other code means that the node does not answer, or is still starting. */
const NODE_STATES = {
  0: 'ready',
  10: 'waits-for-custodians',
  11: 'waits-for-others',
  12: 'quarantined',
  13: 'quarantined',
} as const;
export type NodeState = (typeof NODE_STATES)[keyof typeof NODE_STATES] | 'unsettled';

export interface NodeStatus {
  readonly state: NodeState;
  /** Whether the node is in service, or its core may still be. */
  readonly mayVote: boolean;
  /** The release that the node says it runs, once it is ready. */
  readonly measurement?: string | undefined;
}

export class RemoteNode {
  readonly #target: Target;
  readonly #folder: LocalFolder;
  readonly #shell: RemoteShell;

  constructor(target: Target, folder: LocalFolder, shell: RemoteShell) {
    this.#target = target;
    this.#folder = folder;
    this.#shell = shell;
  }

  /** Asks the node at its metrics listener, which also answers while the node waits for its PIN. */
  async status(): Promise<NodeStatus> {
    const { status, output } = await this.#runReadinessScript();
    const state = NODE_STATES[status as keyof typeof NODE_STATES] ?? 'unsettled';
    const [, membership] = /"membership":"(\w+)"/.exec(output) ?? [];
    const [, measurement] = /"measurement":"(\w+)"/.exec(output) ?? [];
    if (state === 'ready') return { state, mayVote: true, measurement };
    if (membership !== undefined && !output.includes('waits-for-store'))
      return { state, mayVote: membership === 'voting' };
    // A core keeps its membership while its server is down, and would lose it with a restart.
    return { state, mayVote: await this.#isCoreRunning() };
  }

  /** Has the custodians type their cards at this terminal. */
  async unlock(): Promise<void> {
    const { isCompose, remoteFolder } = this.#target;
    const holdfast = isCompose
      ? `cd ${remoteFolder} && docker compose exec core holdfast`
      : '/usr/local/bin/holdfast';
    await this.#shell.interact(`${holdfast} custodian give --all`);
  }

  /** Keeps a raised flag fresh while this connection's shell lives, and removes it afterwards. */
  async keepFlagFresh(): Promise<void> {
    const refresh = `while kill -0 $$; do touch -c ${this.#flagFile}; sleep 1; done; rm -f ${this.#flagFile}`;
    await this.#shell.read(`(${refresh}) >/dev/null 2>&1 &`);
  }

  /** Makes the node tell other admins that it may restart at any moment. */
  async raiseFlag(): Promise<void> {
    await this.#shell.read(`touch ${this.#flagFile}`);
  }

  async lowerFlag(): Promise<void> {
    await this.#shell.read(`rm -f ${this.#flagFile}`);
  }

  get #flagFile(): string {
    return `${this.#target.record}/${INSTALLING_FILE}`;
  }

  /** Pipes ready.mjs into the release's Node.js, because the machine's copy of the folder may not have it yet. */
  #runReadinessScript(): Promise<CommandResult> {
    const { isCompose, remoteFolder } = this.#target;
    const printScript = `printf %s ${quoted(readText(this.#folder.pathOf('ready.mjs')))}`;
    const args = '--input-type=module - /etc/holdfast/node.json';
    if (isCompose)
      return this.#shell.run(
        `(cd ${remoteFolder} && ${printScript} | docker compose exec -T server node ${args})`,
      );
    return this.#shell.run(
      `(${printScript} | /opt/holdfast/current/node_modules/node-linux-*/bin/node ${args})`,
    );
  }

  async #isCoreRunning(): Promise<boolean> {
    const { isCompose, remoteFolder } = this.#target;
    const check = isCompose
      ? `[ -n "$(cd ${remoteFolder} && docker compose ps -q core)" ]`
      : 'systemctl is-active holdfast-core';
    const { status } = await this.#shell.run(check);
    return status === 0;
  }
}
