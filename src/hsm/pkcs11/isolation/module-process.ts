/**
 * A child process for a PKCS#11 module. A vendor's library may crash, or wait for ever on a silent connection,
 * and no thread inside it can be ended. A process can, and its parent keeps the PIN.
 *
 * Each thread has a socket of its own to the parent. The PIN goes only through these.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { type Duplex, PassThrough } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Api, Remote, StreamPort } from '#platform/system';
import { type Evidence, HoldfastError } from '#protocol/base';
import { REPORT_MS, type Report } from './supervisor.ts';
import { TIMEOUT_VARIABLE, usualLimitMs } from './time-limit.ts';

const EXIT_MS = 3_000;
const STDIO = ['ignore', 'ignore', 'inherit', 'ipc'] as const;
/**
 * The Node.js options that the child inherits: memory limits and restrictions on code. Others, such as --eval, are
 * not passed on.
 */
const INHERITED_OPTION = /^--(no-|disable-[\w-]+=|preserve-symlinks|[\w-]+-size=)/;

export interface ProcessOptions {
  /** Environment variables for the module, such as SOFTHSM2_CONF. */
  readonly environment?: Readonly<Record<string, string>> | undefined;
  /** A wrapper command that starts the process in the environment that its module needs. */
  readonly launcher?: readonly string[];
  /** Whom the process runs as. */
  readonly user?: { readonly uid: number; readonly gid: number };
  /** Maximum number of threads. The default is one. */
  readonly threadsMax?: number;
  /** Called if the process crashed, or was killed because a call did not return. */
  readonly onLost?: (error: HoldfastError) => void;
}

export class ModuleProcess {
  /** While it is set, it replaces the usual time limit of a PKCS#11 call. */
  callLimitMs: number | undefined;
  readonly #usualLimitMs: number;
  readonly #child: ChildProcess;
  readonly #sockets: readonly Duplex[];
  readonly #threads: Pick<Remote<Api>, 'end'>[] = [];
  readonly #onLost: ProcessOptions['onLost'];
  readonly #exit = Promise.withResolvers<void>();
  readonly #timer: NodeJS.Timeout;
  #missedReports = 0;
  #ended: HoldfastError | undefined;

  /** @param program the child's entry file, which must call `supervise` @throws `configuration` */
  constructor(
    program: URL,
    { environment, launcher = [], user, threadsMax = 1, onLost }: ProcessOptions = {},
  ) {
    const [execPath, ...before] = [...launcher, process.execPath];
    this.#onLost = onLost;
    this.#usualLimitMs = usualLimitMs(environment);
    this.#child = fork(program, {
      env: { ...process.env, ...environment },
      ...user,
      execPath,
      execArgv: [...before, ...process.execArgv.filter((option) => INHERITED_OPTION.test(option))],
      stdio: [...STDIO, ...Array<'pipe'>(threadsMax).fill('pipe')],
    });
    // `stdio` is missing if this process is out of descriptors. The `error` event then follows.
    this.#sockets = (this.#child.stdio?.slice(STDIO.length) ?? []) as Duplex[];
    for (const socket of this.#sockets) socket.on('error', () => undefined);
    const exited = (what: string): void => {
      this.#exit.resolve();
      this.#lose(what);
    };
    this.#child
      .on('message', (report: Report) => this.#judge(report))
      .on('error', ({ message }) => exited(`the process of the PKCS#11 module does not start: ${message}`))
      .on('exit', (code, signal) => exited(`the PKCS#11 module crashed (${signal ?? `exit code ${code}`})`));
    this.#timer = setInterval(() => {
      if (this.#isOverdue(this.#missedReports++)) this.#lose('the process of the PKCS#11 module is frozen');
    }, REPORT_MS).unref();
  }

  get hasEnded(): boolean {
    return this.#ended !== undefined;
  }

  /** Resolves when the system has removed the process, with its connections and its locks. */
  get exited(): Promise<void> {
    return this.#exit.promise;
  }

  /** Starts a thread in the process. Calls to it fail with `token-unavailable` once the process has ended. */
  startThread<A extends Api, Event = never>(
    onEvent: (event: Event) => void = () => undefined,
  ): Remote<A, Event> {
    const index = this.#threads.length;
    const socket = this.#sockets[index] ?? new PassThrough().pause();
    const thread = new Remote<A, Event>(new StreamPort(socket), { onEvent });
    this.#threads.push(thread);
    if (this.#ended !== undefined) thread.end(this.#ended);
    else if (this.#child.connected) this.#child.send(STDIO.length + index, () => undefined);
    return thread;
  }

  async close(): Promise<void> {
    this.#end(new HoldfastError('token-unavailable', 'the token is closed'));
    await Promise.race([this.exited, sleep(EXIT_MS, undefined, { ref: false })]);
    this.#child.kill('SIGKILL');
    // Do not wait for the process. If it is stuck in a driver, even SIGKILL may not end it.
    this.#child.unref();
  }

  #isOverdue(reports: number): boolean {
    return reports * REPORT_MS >= (this.callLimitMs ?? this.#usualLimitMs);
  }

  #judge({ oldest, failure }: Report): void {
    this.#missedReports = 0;
    if (failure !== undefined) this.#lose(`the process of the PKCS#11 module failed: ${failure}`);
    if (oldest === undefined || !this.#isOverdue(oldest.samples)) return;
    const what = `the HSM did not answer ${oldest.name} within ${(oldest.samples * REPORT_MS) / 1000} s`;
    const advice = `: check the connection to it. If it is only slow, raise ${TIMEOUT_VARIABLE}`;
    this.#lose(this.callLimitMs === undefined ? what + advice : what, { call: oldest.name });
  }

  #lose(what: string, evidence: Evidence = {}): void {
    if (this.hasEnded) return;
    const error = new HoldfastError('token-unavailable', what, evidence);
    this.#child.kill('SIGKILL');
    this.#end(error);
    this.#onLost?.(error);
  }

  #end(error: HoldfastError): void {
    this.#ended ??= error;
    clearInterval(this.#timer);
    for (const thread of this.#threads) thread.end(error);
    for (const socket of this.#sockets) socket.destroy();
    if (this.#child.connected) this.#child.disconnect();
  }
}
