/** The threads of a token in one process, and their sessions. If the process is lost, the pool makes new ones. */
import { fromErrorData } from '#platform/system';
import type { HoldfastError, Secret } from '#protocol/base';
import type { CountersFolder } from '../../counters/open-counters.ts';
import type { Claim } from '../../counters/owner.ts';
import type { ModuleProcess } from '../isolation/module-process.ts';
import { timeoutEnvironment } from '../isolation/time-limit.ts';
import type { KeySpec } from '../keys/roles.ts';
import { startTokenProcess, type Thread } from '../thread.ts';
import { ComputeThreads } from './compute-threads.ts';
import type { Connected, ConnectRequest } from './messages.ts';

export interface ThreadsOptions {
  readonly module: string;
  readonly label: string;
  readonly serial?: string | undefined;
  readonly pin: Secret<string>;
  readonly initString?: string | undefined;
  readonly profile?: string | undefined;
  readonly workers: number;
  readonly deadlineMs: number;
  /** Keys whose public halves are read at the start and must never change. */
  readonly keys: readonly KeySpec[];
  /**
   * True for a node's token, which is probed, opens shares, and has a thread for the counter store. Other
   * tokens only sign.
   */
  readonly node: boolean;
  readonly outside?: CountersFolder | undefined;
}

export class TokenThreads {
  readonly process: ModuleProcess;
  readonly compute: ComputeThreads;
  readonly writer: Thread | undefined;
  readonly #options: ThreadsOptions;

  /** @param onLost called if the process is lost, or if the writer's background work fails */
  constructor(options: ThreadsOptions, onLost: (error: HoldfastError) => void) {
    this.#options = options;
    this.process = startTokenProcess({
      threadsMax: options.workers + 2 * Number(options.node),
      environment: timeoutEnvironment(options.deadlineMs / 1000),
      onLost,
    });
    const start = (): Thread => this.process.startThread((lost) => onLost(fromErrorData(lost)));
    // Start a quarter of the threads at once. Many sessions mean a slow HSM, where one thread is too few for
    // the first burst of requests.
    this.compute = new ComputeThreads(start, Math.ceil(options.workers / 4));
    this.writer = options.node ? start() : undefined;
  }

  /** @param reload whether to finalize the module and load it again */
  connectCompute(reload: boolean): Promise<Connected> {
    const { node, keys, workers } = this.#options;
    const part = { role: 'compute', probes: node, keys, sessions: workers + Number(node) } as const;
    return this.compute.connect({ ...this.#login(), part, reload });
  }

  async connectWriter(claim: Claim): Promise<Connected> {
    const part = { role: 'counters', outside: this.#options.outside, claim } as const;
    return this.writer?.call('connect', { ...this.#login(), part, reload: false }) ?? {};
  }

  async disconnect(): Promise<void> {
    await Promise.all([this.compute.disconnect(), this.writer?.call('disconnect')]);
  }

  #login(): Omit<ConnectRequest, 'part' | 'reload'> {
    const { module, label, serial, initString, profile, pin } = this.#options;
    return { module, label, serial, initString, profile, pin: pin.reveal() };
  }
}
