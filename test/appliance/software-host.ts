/**
 * The real agent of an appliance on a real swtpm, without a virtual machine. This file plays the firmware, which
 * extends the PCRs, and the machine, which records what it is asked. Tokens are real SoftHSMs, but the disk of one
 * is a plain folder. test/e2e/appliance.test.ts has all of that for real.
 *
 * @needs appliance
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { Agent, type Machine, type NodeEvent } from '../../src/appliance/agent/agent.ts';
import { createListener } from '../../src/appliance/agent/listener.ts';
import type { Tpm2 } from '../../src/appliance/tpm/tools.ts';
import { Tpm } from '../../src/appliance/tpm/tpm.ts';
import { extendCommand, imageEvents, PLAIN_FIRMWARE } from '../../src/operator/dev/simulation/firmware.ts';
import { type SmallImage, smallImage } from '../../src/operator/dev/simulation/small-image.ts';
import {
  manufactureTpm,
  SoftwareTpm,
  vendorCertificatesIn,
} from '../../src/operator/dev/simulation/software-tpm.ts';
import { HostTokens } from '../../src/operator/dev/simulation/tokens.ts';
import { type Listener, listen } from '../../src/platform/http/listen.ts';
import { LOADER, optionRom, writeLog } from './firmware.ts';

export { type SmallImage, smallImage, vendorCertificatesIn };

export class SoftwareHost extends HostTokens {
  readonly folder: string;
  readonly url: string;
  operatorKey: string | undefined;
  agent!: Agent;
  tpm!: Tpm;
  /** The PIN of the node, while it runs. */
  pin: string | undefined;
  /** What the machine was asked since the boot. */
  asked: string[] = [];
  /** Throws to cut the power before a command of the TPM. */
  beforeCommand: (name: string) => void = () => undefined;
  report: (event: NodeEvent) => void = () => undefined;
  /** What the firmware measures before the image, from the next boot on. */
  firmware = PLAIN_FIRMWARE;
  eventLog: Buffer = Buffer.of();
  /** The file into which the next boot's TPM writes all commands and answers. */
  busLog: string | undefined;
  #extended: string[] = [];
  /** Replaces parts of the machine from the next boot on. */
  machine: Partial<Machine> = {};
  restart: (repair?: string) => unknown = () => this.asked.push('restart');
  /** The handlers for the sockets of the node's server and core. */
  sockets!: Omit<Awaited<ReturnType<typeof createListener>>, 'server'>;
  readonly #chip: SoftwareTpm;
  #listener: Listener | undefined;

  constructor(folder: string, port: number) {
    super(folder);
    this.folder = folder;
    this.#chip = new SoftwareTpm(folder);
    this.url = `https://127.0.0.1:${port}`;
  }

  get disk(): string {
    return join(this.folder, 'disk');
  }

  manufacture(vendor: string): Promise<void> {
    return manufactureTpm(join(this.folder, 'tpm'), vendor);
  }

  readonly tpm2: Tpm2 = async (args, input) => {
    this.beforeCommand(args[0] ?? '');
    if (args[0] === 'pcrextend') this.#extended = args.slice(1);
    return this.#chip.tpm2(args, input);
  };

  /** Cuts the power, and runs the firmware. @param alsoExtended a PCR into which the firmware measures something more */
  async powerOn({ kernel }: SmallImage, alsoExtended?: number): Promise<void> {
    await this.powerOff();
    mkdirSync(this.disk, { recursive: true });
    await this.#chip.powerOn(this.busLog ? ['--log', `file=${this.busLog},level=20`] : []);
    const events = [
      ...this.firmware,
      ...imageEvents(kernel),
      ...(alsoExtended === undefined ? [] : [{ ...optionRom(9), pcrIndex: alsoExtended }]),
    ];
    await this.tpm2(extendCommand(events));
    // A firmware logs whatever it has sent.
    const logged = this.#extended.map((text) => {
      const sent = { pcrIndex: Number.parseInt(text, 10), digest: Buffer.from(text.slice(-64), 'hex') };
      return { ...(events.find(({ digest }) => digest.equals(sent.digest)) ?? LOADER), ...sent };
    });
    this.eventLog = writeLog(logged);
    this.tpm = await Tpm.open(this.#chip.runFolder, this.tpm2, this.eventLog);
  }

  async boot(image: SmallImage, alsoExtended?: number): Promise<void> {
    await this.powerOn(image, alsoExtended);
    this.agent = new Agent(
      {
        serial: image.serial,
        folder: this.disk,
        ...this.forAgent,
        log: (line) => this.asked.push(line),
        apply: () => this.asked.push('apply'),
        startNode: (pin, report) => {
          [this.pin, this.report] = [pin.reveal(), report];
          this.asked.push('start');
        },
        stopNode: async () => {
          this.pin = undefined;
        },
        stageImage: async (_, root) => void this.asked.push(`stage ${await buffer(root)}`),
        commitImage: async () => void this.asked.push('commit'),
        sync: async () => this.beforeCommand('sync'),
        ...this.machine,
      },
      this.tpm,
    );
    const { server, ...sockets } = await createListener(this.agent, this.tpm, {
      operatorKey: this.operatorKey,
      logs: () => this.asked,
      doctor: async () => [],
      addTokens: (files) => this.asked.push(`${Object.keys(files).length} files of tokens`),
      stop: async () => void this.asked.push('stop'),
      restart: (repair) => void this.restart(repair),
    });
    this.sockets = sockets;
    await this.agent.boot();
    this.#listener = await listen(server, { host: '127.0.0.1', port: Number(new URL(this.url).port) });
  }

  /** Reports events of the node, and waits until the agent has handled them. */
  async node(...events: readonly NodeEvent[]): Promise<void> {
    for (const event of events) this.report(event);
    // The agent does one thing at a time, and refuses this.
    await this.agent.take('').catch(() => undefined);
  }

  async powerOff(): Promise<void> {
    await this.#listener?.close(0);
    this.closeTokens();
    await this.#chip.powerOff();
    [this.#listener, this.pin, this.asked] = [undefined, undefined, []];
    this.beforeCommand = () => undefined;
  }
}
