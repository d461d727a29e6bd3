/** The node of a simulated host: a child process that runs on the host's folder, and listens on loopback. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { createServer, type RequestListener, type Server } from 'node:http';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { confinedConfig, type NodeEvent, watchReadiness } from '#appliance/agent';
import type { Image } from '#appliance/image';
import type { Settings } from '#appliance/settings';
import { writeAtomically } from '#platform/system';
import { jsonText, type Secret } from '#protocol/base';

export interface NodePorts {
  readonly clients: number;
  readonly peer: number;
  readonly metrics: number;
}

export interface NodeProgram {
  /**
   * The arguments for the Node.js executable, ending with the path of the `holdfast` script. The subcommand is
   * appended.
   */
  readonly command: readonly string[];
  readonly measurement: string;
  /** Gives the node its own process group, so that SIGKILL ends its server too. */
  readonly detached?: true;
  /** Called if the node's process ends unexpectedly. */
  readonly onEnd?: () => void;
}

const LOOPBACK = '127.0.0.1';

export class NodeProcess {
  readonly #folder: string;
  readonly #log: (line: string) => void;
  #environment: Readonly<Record<string, string>> = {};
  #metricsPort = 0;
  #sockets: Server[] = [];
  #running: { readonly child: ChildProcess; readonly stop: AbortController } | undefined;

  constructor(hostFolder: string, log: (line: string) => void) {
    this.#folder = hostFolder;
    this.#log = log;
  }

  /** Opens the sockets on which the node reaches its agent. */
  listen(handlers: Readonly<Record<'anchor' | 'quotes', RequestListener>>): void {
    this.#sockets = Object.entries(handlers).map(([name, handler]) => {
      rmSync(this.#at(name), { force: true });
      return createServer(handler).listen(this.#at(name));
    });
  }

  /**
   * Writes the node's configuration files.
   * @param isAnchored whether the token is in TPM custody, so that the core reports its counters to the agent
   */
  apply(settings: Settings, image: Image, isAnchored: boolean, ports: NodePorts): void {
    const config = confinedConfig(settings, image);
    const own = {
      ...config,
      core: { socket: this.#at('core'), dataDir: this.#at('disk/core') },
      dataDir: this.#at('disk/store'),
      ...(config.countersDir !== undefined && { countersDir: this.#at('disk/counters') }),
      public: { ...config.public, host: LOOPBACK, port: ports.clients },
      peer: { ...config.peer, host: LOOPBACK, port: ports.peer },
      metrics: { host: LOOPBACK, port: ports.metrics },
    };
    for (const [name, text] of Object.entries({ ...settings.files, 'node.json': jsonText(own) }))
      writeAtomically(this.#at(`settings/${name}`), text);
    this.#environment = { ...image.environment, ...(isAnchored && { HOLDFAST_ANCHOR: this.#at('anchor') }) };
    this.#metricsPort = ports.metrics;
  }

  start(program: NodeProgram, pin: Secret<string>, report: (event: NodeEvent) => void): void {
    const { command, measurement, detached = false, onEnd } = program;
    const own = { HOLDFAST_QUOTES: this.#at('quotes'), HOLDFAST_MEASUREMENT: measurement };
    const args = [...command, 'node', 'start', '--config', this.#at('settings/node.json')];
    const child = spawn(process.execPath, args, {
      env: { ...process.env, ...this.#environment, ...own },
      detached,
    });
    const stop = new AbortController();
    this.#running = { child, stop };
    child.stdin.on('error', () => undefined).end(`${pin.reveal()}\n`);
    for (const input of [child.stdout, child.stderr])
      createInterface({ input }).on('line', (line) => {
        this.#log(line);
        if (line.includes('the token is open')) report('open');
      });
    child.once('exit', () => stop.signal.aborted || onEnd?.());
    void watchReadiness(this.#metricsPort, report, stop.signal);
  }

  /**
   * Stops the node, and waits until its process has ended.
   * @param signal SIGKILL needs `detached`
   */
  async stop(signal: 'SIGTERM' | 'SIGKILL' = 'SIGTERM'): Promise<void> {
    const { child, stop } = this.#running ?? {};
    const isStopping = stop?.signal.aborted;
    stop?.abort();
    if (child?.pid === undefined || (child.exitCode ?? child.signalCode) !== null) return;
    // A second SIGTERM would end the core before it has recorded its clean stop.
    if (signal === 'SIGKILL') process.kill(-child.pid, signal);
    else if (!isStopping) process.kill(child.pid, signal);
    await once(child, 'exit');
  }

  /** Creates the marker file that makes the node run a repair at its next start. */
  requestRepair(repair: 'heal' | 'resync'): void {
    writeAtomically(this.#at(repair === 'heal' ? 'disk/store/healing' : 'disk/core/resync'), '');
  }

  closeSockets(): void {
    for (const socket of this.#sockets.splice(0)) socket.close();
  }

  #at(name: string): string {
    return join(this.#folder, name);
  }
}
