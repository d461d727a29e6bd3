/**
 * Simulates an appliance as a process: the real agent and a real node, on a software TPM. It has no kernel, no
 * users and no encrypted disk, and runs this program's code regardless of its image. So it protects nothing.
 *   host.json  tpm/  disk/  settings/  run/
 */
import { mkdirSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { Agent, createListener, type Machine, Tpm } from '#appliance/agent';
import { IMAGE, readImage, serialOf } from '#appliance/image';
import { LOW_MEMORY_FLAGS } from '#node/release';
import { listen } from '#platform/http';
import { say } from '#platform/output';
import { port, readBytes, readConfiguration } from '#platform/system';
import { fail } from '#protocol/base';
import * as v from '#protocol/schema';
import { MAIN } from '../../local/layout.ts';
import { extendCommand, imageEvents, PLAIN_FIRMWARE, writeLog } from './firmware.ts';
import { NodeProcess } from './node-process.ts';
import { SoftwareTpm } from './software-tpm.ts';
import { HostTokens } from './tokens.ts';

const hostFile = v.strictObject({
  /** The folder of its image, relative to this file. */
  image: v.string(),
  /** The operator's public key, in PEM. */
  operatorKey: v.string(),
  ports: v.strictObject({ agent: port, clients: port, peer: port, metrics: port }),
});
export type HostFile = v.Output<typeof hostFile>;

type Ending = 'off' | 'restart' | 'failure';

/** The pause before a host ends, so that its answer to the current request can still be sent. */
const ANSWER_MS = 500;
const LINES_MAX = 5_000;

/** Runs the host whose folder has this file, until SIGTERM or `holdfast appliance stop`. */
export async function runHost(file: string): Promise<void> {
  const config = readConfiguration(file, hostFile).value;
  const powerButton = new Promise<Ending>((pressed) => process.once('SIGTERM', () => pressed('off')));
  let ending: Ending = 'restart';
  while (ending === 'restart') ending = await new Boot(dirname(resolve(file)), config).run(powerButton);
  if (ending === 'failure') fail('system', 'the node of this host has ended');
}

/** A host, from one power-on to the next. */
class Boot {
  readonly #folder: string;
  readonly #config: HostFile;
  readonly #chip: SoftwareTpm;
  readonly #tokens: HostTokens;
  readonly #node: NodeProcess;
  readonly #lines: string[] = [];
  readonly #ended = Promise.withResolvers<Ending>();

  constructor(folder: string, config: HostFile) {
    this.#folder = folder;
    this.#config = config;
    this.#chip = new SoftwareTpm(folder);
    this.#tokens = new HostTokens(folder);
    this.#node = new NodeProcess(folder, (line) => this.#log(line));
  }

  async run(powerButton: Promise<Ending>): Promise<Ending> {
    try {
      const tpm = await this.#runFirmware();
      const agent = new Agent(this.#machine(), tpm);
      const { server, ...sockets } = await createListener(agent, tpm, this.#controls());
      this.#node.listen(sockets);
      await agent.boot();
      const listener = await listen(server, { host: '127.0.0.1', port: this.#config.ports.agent });
      const ending = await Promise.race([powerButton, this.#ended.promise]);
      await listener.close(0);
      return ending;
    } finally {
      // Stop the node cleanly: its core then records the stop in its anchor, so that the next start does not
      // count as one after a crash.
      await this.#node.stop();
      this.#node.closeSockets();
      this.#tokens.closeTokens();
      await this.#chip.powerOff();
    }
  }

  get #image(): string {
    return resolve(this.#folder, this.#config.image);
  }

  async #runFirmware(): Promise<Tpm> {
    const events = [...PLAIN_FIRMWARE, ...imageEvents(readBytes(join(this.#image, IMAGE.kernel)))];
    await this.#chip.powerOn();
    await this.#chip.tpm2(extendCommand(events));
    return Tpm.open(this.#chip.runFolder, this.#chip.tpm2, writeLog(events));
  }

  #machine(): Machine {
    const facts = readImage(this.#image);
    const disk = join(this.#folder, 'disk');
    mkdirSync(disk, { recursive: true });
    const program = {
      command: [...LOW_MEMORY_FLAGS, MAIN],
      measurement: facts.measurement,
      onEnd: () => this.#ended.resolve('failure'),
    };
    const refuse = async (): Promise<void> => fail('not-allowed', 'a simulated host keeps its first image');
    return {
      ...this.#tokens.forAgent,
      serial: serialOf(facts),
      folder: disk,
      log: (line) => this.#log(`agent: ${line}`),
      apply: (settings, storage) =>
        this.#node.apply(settings, this.#tokens.moduleOf(storage), storage !== undefined, this.#config.ports),
      startNode: (pin, report) => this.#node.start(program, pin, report),
      stopNode: () => this.#node.stop(),
      sync: async () => undefined,
      stageImage: refuse,
      commitImage: refuse,
    };
  }

  #controls(): Parameters<typeof createListener>[2] {
    const end = async (ending: Ending): Promise<void> => {
      await pause(ANSWER_MS);
      this.#ended.resolve(ending);
    };
    return {
      operatorKey: this.#config.operatorKey,
      logs: () => this.#lines,
      doctor: async () => fail('not-allowed', 'a simulated host has no checks of its own'),
      // Do nothing, because a host in TPM custody makes its own token.
      addTokens: () => undefined,
      restart: async (repair) => {
        await this.#node.stop();
        if (repair !== undefined) this.#node.requestRepair(repair);
        await end('restart');
      },
      stop: async () => {
        await this.#node.stop();
        void end('off');
      },
    };
  }

  #log(line: string): void {
    if (this.#lines.push(line) > LINES_MAX) this.#lines.shift();
    say(line);
  }
}
