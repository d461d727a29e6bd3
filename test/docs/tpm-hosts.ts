/**
 * The hosts of tpm-custody.ts: virtual machines, or the real agent on swtpm with a real node as a process.
 *
 * @needs appliance
 */

import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import { IMAGE, readImage } from '../../src/appliance/image-builder/build.ts';
import { serialOf } from '../../src/appliance/image-builder/rebuild.ts';
import type { Settings } from '../../src/appliance/settings/settings.ts';
import { OUTSIDE } from '../../src/operator/dev/fleet/vm.ts';
import { NodeProcess } from '../../src/operator/dev/simulation/node-process.ts';
import { manufactureTpm } from '../../src/operator/dev/simulation/software-tpm.ts';
import { toId } from '../../src/protocol/exports/base.ts';
import { type SmallImage, SoftwareHost, smallImage } from '../appliance/software-host.ts';
import { builtRelease } from '../built-release.ts';
import { MAIN } from '../cli/holdfast.ts';
import { QUICK_START } from '../quick-start.ts';
import type { Machine } from './machines.ts';

/** Where a site's node is reached. */
export interface Address {
  readonly clients: number;
  readonly peer: number;
  readonly metrics: number;
}

export interface Host {
  /** A file or a folder. */
  readonly disk: string;
  /** @param site none for a spare @param peers the ports of the other nodes */
  powerOn(site: Address | undefined, peers: readonly number[]): Promise<void>;
  powerOff(): Promise<void>;
  log(): string;
  /** A virtual machine has none of these. Key and firmware count from the next boot on. */
  readonly software?: SoftwareHost;
  setOperatorKey?(pem: string): void;
  flash?(firmware: SoftwareHost['firmware']): void;
}

export interface Hosts {
  /** The address under which nodes reach each other. */
  readonly network: string;
  /** Makes `image-SERIAL` in the operator's folder. */
  build(operator: Machine, vault: string, serial: number, operatorKey: string): Promise<void>;
  /** With a new TPM, and `image-1` on its disk. */
  make(folder: string, agentPort: number, vault: string, vendor: string): Promise<Host>;
}

export const copyDisk = (from: string, to: string): void => {
  rmSync(to, { recursive: true, force: true });
  execFileSync('cp', ['-a', '--sparse=always', from, to]);
};

export const VIRTUAL_MACHINES: Hosts = {
  network: OUTSIDE,
  async build(operator, _, serial, key) {
    const cache = `--cache ${process.env['HOME']}/.cache/holdfast/debian`;
    const more = serial === 1 ? `--operator '${key}'` : `--serial ${serial} --lock image-1/packages.lock`;
    await operator.type(
      `holdfast appliance build ${builtRelease(operator.home)} --out image-${serial} ${cache} ${more}`,
    );
  },
  async make(folder, agentPort, vault, vendor) {
    const [disk, file] = [join(folder, 'disk.raw'), join(folder, 'vm.json')];
    await manufactureTpm(join(folder, 'tpm'), vendor);
    copyDisk(join(vault, 'image-1/disk.raw'), disk);
    let machine: ChildProcess | undefined;
    let log = '';
    return {
      disk,
      async powerOn(site, outward) {
        const node = site
          ? [
              [site.clients, 8443],
              [site.peer, 8444],
              [site.metrics, 9464],
            ]
          : [];
        writeFileSync(file, JSON.stringify({ inward: [...node, [agentPort, 8445]], outward }));
        machine = spawn(process.execPath, [MAIN, 'dev', 'vm', file], { stdio: ['ignore', 'pipe', 'ignore'] });
        machine.stdout?.on('data', (text) => {
          log += text;
        });
      },
      async powerOff() {
        if (machine?.kill()) await once(machine, 'exit');
        machine = undefined;
      },
      log: () => log,
    };
  },
};

const images: SmallImage[] = [];

/** Lets the hosts that are processes measure an image that a command has built. */
export function useImage(folder: string): SmallImage {
  const facts = readImage(folder);
  const kernel = readFileSync(join(folder, IMAGE.kernel));
  const image = { ...facts, measurement: toId(facts.measurement), folder, serial: serialOf(facts), kernel };
  images[image.serial] = image;
  return image;
}

/** The code of an image. */
interface Code {
  readonly SoftwareHost: typeof SoftwareHost;
  readonly MAIN: string;
}
const TODAY: Code = { SoftwareHost, MAIN };

/** @param first the code of the first image */
export const processes = (first = TODAY): Hosts => ({
  network: '127.0.0.1',
  async build(_, vault, serial) {
    images[serial] = smallImage(join(vault, `image-${serial}`), serial);
  },
  async make(folder, agentPort, vault, vendor) {
    const operatorKey = String(execFileSync('openssl', ['pkey', '-in', join(vault, 'ada.key'), '-pubout']));
    const host = new ProcessHost(folder, agentPort, operatorKey, first);
    await host.software.manufacture(vendor);
    return host;
  },
});

export const PROCESSES = processes();

/** One virtual machine beside processes that measure the same real image. @param index counts the hosts as they are made */
export function withOneVirtualMachine(index: number): Hosts {
  let made = 0;
  return {
    network: OUTSIDE,
    async build(operator, vault, serial, key) {
      await VIRTUAL_MACHINES.build(operator, vault, serial, key);
      useImage(join(vault, `image-${serial}`));
    },
    make: (...args) => (made++ === index ? VIRTUAL_MACHINES : PROCESSES).make(...args),
  };
}

/** What a virtual machine calls `OUTSIDE` is loopback to a process. */
function withPeersOnLoopback(settings: Settings): Settings {
  const peers = Object.entries(settings.config.peers).map(([name, address]) => [
    name,
    address.replace(OUTSIDE, '127.0.0.1'),
  ]);
  return { ...settings, config: { ...settings.config, peers: Object.fromEntries(peers) } };
}

class ProcessHost implements Host {
  /** For the first image, and for all later ones. */
  readonly #versions: { software: SoftwareHost; main: string }[];
  readonly disk: string;
  #log = '';
  #site: Address | undefined;
  #serial = { current: 1, next: 0, running: 1 };
  readonly #node: NodeProcess;

  constructor(folder: string, agentPort: number, operatorKey: string, first: Code) {
    const log = (line: string): void => {
      this.#log += `${line}\n`;
    };
    this.#node = new NodeProcess(folder, log);
    const machine: SoftwareHost['machine'] = {
      log: (line) => log(`agent: ${line}`),
      apply: (settings, storage) => {
        // A host that was replaced has lost its addresses.
        const ports = this.#site ?? { clients: 0, peer: 0, metrics: 0 };
        const module = this.software.moduleOf(storage);
        this.#node.apply(withPeersOnLoopback(settings), module, storage !== undefined, ports);
      },
      startNode: (pin, report) => {
        const { measurement } = images[this.#serial.running]!;
        this.#node.start(
          { command: [...QUICK_START, this.#running.main], measurement, detached: true },
          pin,
          report,
        );
      },
      stopNode: () => this.#node.stop(),
      stageImage: async (kernel, root) => {
        const image = images.find((one) => one?.kernel.equals(kernel));
        const isIntact = image && (await buffer(root)).equals(readFileSync(join(image.folder, IMAGE.root)));
        this.#serial.next = isIntact ? image.serial : 0;
      },
      commitImage: async () => {
        this.#serial.current = this.#serial.running;
      },
    };
    const restart = async (repair?: string) => {
      await pause(200);
      await this.#node.stop();
      await this.powerOff();
      if (repair === 'heal') this.#node.requestRepair(repair);
      await this.powerOn(this.#site);
    };
    this.#versions = [first, TODAY].map((code) => ({
      software: Object.assign(new code.SoftwareHost(folder, agentPort), { machine, restart, operatorKey }),
      main: code.MAIN,
    }));
    this.disk = this.software.disk;
  }

  get #running() {
    return this.#versions[this.#serial.running === 1 ? 0 : 1]!;
  }

  get software(): SoftwareHost {
    return this.#running.software;
  }

  flash(firmware: SoftwareHost['firmware']): void {
    for (const { software } of this.#versions) software.firmware = firmware;
  }

  setOperatorKey(pem: string): void {
    for (const { software } of this.#versions) software.operatorKey = pem;
  }

  async powerOn(site: Address | undefined): Promise<void> {
    this.#site = site;
    this.#serial = { ...this.#serial, running: this.#serial.next || this.#serial.current, next: 0 };
    this.#node.listen({
      anchor: (request, response) => this.software.sockets.anchor(request, response),
      quotes: (request, response) => this.software.sockets.quotes(request, response),
    });
    await this.software.boot(images[this.#serial.running]!);
  }

  async powerOff(): Promise<void> {
    await this.#node.stop('SIGKILL');
    this.#node.closeSockets();
    await this.software.powerOff();
  }

  log(): string {
    return this.#log;
  }
}
