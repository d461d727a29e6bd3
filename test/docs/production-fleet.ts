/** The machines and people of docs/operate/production.md, and the steps that they repeat. Sites count from 0. */
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { beforeEach, expect } from 'vitest';
import { parse, stringify } from 'yaml';
import { freePorts } from '../../src/operator/local/ports.ts';
import { startProvider, WITH_DPOP } from '../e2e/web/provider.ts';
import { isLong } from '../sweep.ts';
import { onSoftHsm } from './disaster-rows.ts';
import { Host } from './host.ts';
import { Machine, pathWithCommand, Room, user } from './machines.ts';
import { codeBlocks, commandsUnder, inlineCommand, ROOT } from './pages.ts';
import { Partner } from './partner.ts';
import { SshUser } from './ssh.ts';
import { moveToLoopback, untilAllVote } from './trial-deployment.ts';

export const GUIDE = 'docs/operate/production.md';
export const NODES = ['node-1', 'node-2', 'node-3'];
export const SITES = [...NODES.keys()];
/** For what hangs, not for what is slow. */
export const PATIENT = { timeout: 300_000, interval: 500 };

export const commandsOf = (heading: string): string[] => commandsUnder(GUIDE, heading);
export const inline = (start: string): string => inlineCommand(GUIDE, start);

export const [APPLY = ''] = commandsOf('5.');
export const [INSTALL_BY_HAND = ''] = commandsUnder('docs/operate/apply.md', 'Without ssh');

/** Beside the deployment file. */
export const [PUBLISH = ''] = commandsUnder('docs/operate/publishing.md', 'Publish fleets');

/** For tests that each continue the one before. @param obstacle why this machine cannot run them */
export function runInOrder(obstacle: string | undefined): void {
  let hasFailed = false;
  beforeEach(({ skip, onTestFailed }) => {
    skip(obstacle !== undefined, obstacle);
    skip(hasFailed, 'an earlier step failed');
    onTestFailed(() => {
      hasFailed = true;
    });
  });
}

type Provider = Awaited<ReturnType<typeof startProvider>>;

export class ProductionFleet {
  readonly #folder = mkdtempSync(join(tmpdir(), 'holdfast-production-'));
  /** It is also the user's machine, with a home for each of her devices. */
  readonly operator = new Machine(join(this.#folder, 'operator'), ROOT);
  readonly room = new Room();
  readonly witness = new Partner(join(this.#folder, 'witness'), this.vault());
  readonly cosigner = new Partner(join(this.#folder, 'cosigner'), this.vault());
  readonly hosts: readonly Host[];
  readonly ssh = new SshUser(join(this.#folder, 'ssh'));
  /** The machine that takes snapshots, and publishes. */
  backupHost: Host;
  #hasLogins = false;
  /** As for `moveToLoopback`. */
  readonly ports: readonly number[];
  readonly provider: Provider;
  #devices = 0;

  private constructor(ports: readonly number[], provider: Provider) {
    this.ports = ports;
    this.provider = provider;
    // The second host is also the operator's machine that stays online.
    const mounts = [`--bind=${this.operator.home}`, `--bind-ro=${ROOT}`];
    this.hosts = NODES.map((name, site) => new Host(join(this.#folder, name), site === 1 ? mounts : []));
    this.backupHost = this.host(1);
  }

  /** Its hosts are still switched off. */
  static async create(): Promise<ProductionFleet> {
    const provider = await startProvider({ ...WITH_DPOP, deviceFlow: { enabled: true } });
    return new ProductionFleet(await freePorts(9), provider);
  }

  async close(): Promise<void> {
    await this.operator.interrupt();
    await Promise.all(this.hosts.map((host) => host.powerOff()));
    await Promise.all([this.witness.stop(), this.cosigner.stop()]);
    this.provider.close();
    rmSync(this.#folder, { recursive: true, force: true });
  }

  /** A path beside the deployment file. */
  vault(...parts: string[]): string {
    return join(this.operator.home, 'vault', ...parts);
  }

  host(site: number): Host {
    return this.hosts[site]!;
  }

  metricsUrl(site: number): string {
    return `http://127.0.0.1:${this.ports[6 + site]}`;
  }

  /** What a ceremony needs to open the token that a node runs on. */
  softHsmOption(site: number): string {
    return `--softhsm ${NODES[site]}=${this.host(site).root}/var/lib/holdfast`;
  }

  /** Runs a command beside the deployment file, with the people of a ceremony present. @returns the screen */
  type(command: string): Promise<string> {
    return this.operator.type(command, this.room.person);
  }

  /** Runs commands of the disaster page, which shows them for node-1, where that page says. */
  async typeAt(site: number, commands: readonly string[]): Promise<void> {
    for (const command of commands) {
      const line = command.replaceAll('node-1', NODES[site]!);
      if (line.startsWith(APPLY)) await this.apply(line);
      else if (line.startsWith('holdfast')) await this.type(line);
      else await this.host(site).type(line, this.room.inTurn(['Carl', 'Eve'], 'nodes'));
    }
  }

  /** The disaster page's form of a command that opens the SoftHSM on which a node runs. */
  onSoftHsm(site: number, command: string): string {
    return onSoftHsm(command, `${this.host(site).root}/var/lib/holdfast`);
  }

  /** Steps 1 and 2. */
  async describe(): Promise<void> {
    const built = process.env['HOLDFAST_BUILT_RELEASE'];
    // Tests run after scripts/setup.sh.
    for (const line of commandsOf('1.').slice(1)) {
      if (built !== undefined && line.startsWith('npm')) cpSync(built, this.vault(basename(built)));
      else await this.operator.type(line);
    }
    // The bundle starts in half the time. With --long the operator keeps the checkout's command.
    if (!isLong) await this.operator.type(`export PATH='${pathWithCommand(this.operator.home)}'`);
    const printed: string[] = [];
    for (const line of commandsOf('2.')) printed.push((await this.operator.type(line)).trim());
    const file = parse(codeBlocks(GUIDE, 'yaml')[0]!);
    const written = parse(readFileSync(this.vault('holdfast.yaml'), 'utf8'));
    // The template leaves `machines` out.
    expect(Object.keys(file).filter((key) => key !== 'machines')).toEqual(Object.keys(written));
    expect(file.tls).toEqual(written.tls);
    [file.people.operator.key, file.people.observers[0].key] = [written.people.operator.key, printed[0]];
    Object.assign(file, { release: written.release });
    file.login.issuer = this.provider.issuer;
    moveToLoopback(file.sites, this.ports);
    for (const name of NODES) file.machines[name] = { ssh: `${name}.example.org` };
    writeFileSync(this.vault('holdfast.yaml'), stringify(file));
  }

  /** Changes the deployment file. */
  edit(change: (file: ReturnType<typeof parse>) => unknown): void {
    const file = parse(readFileSync(this.vault('holdfast.yaml'), 'utf8'));
    change(file);
    writeFileSync(this.vault('holdfast.yaml'), stringify(file));
  }

  /** Step 6. */
  async makeFirstBackup(): Promise<void> {
    mkdirSync(join(this.operator.home, 'Documents'));
    writeFileSync(join(this.operator.home, 'Documents/letter.txt'), 'Dear Bob');
    for (const line of commandsOf('6.')) await this.operator.type(line, user());
  }

  /** Step 7. */
  async getOffers(): Promise<void> {
    const [port = 0, operatorPort, cosignerPort = 0] = await freePorts(3);
    await this.witness.offer('witness-offer.json', port, operatorPort);
    await this.cosigner.offer('third-party-offer.json', cosignerPort);
    const block = codeBlocks(GUIDE, 'yaml').find((text) => text.startsWith('level: logged'));
    this.edit((file) => Object.assign(file, parse(block!)));
  }

  /** Runs `holdfast deploy apply`, with the custodians present. @returns the screen */
  async apply(line = APPLY, code = 0): Promise<string> {
    if (!this.#hasLogins) {
      for (const site of SITES) await this.ssh.allow(`${NODES[site]}.example.org`, this.host(site));
      await this.ssh.allow('backup.example.org', this.backupHost);
      await this.operator.type(this.ssh.command);
      this.#hasLogins = true;
    }
    const ended = await this.operator.try(line, this.room.applying());
    expect(ended.code, `${line}\n${ended.screen.slice(-3000)}`).toBe(code);
    expect(ended.screen).not.toMatch(/^\(node:\d+\)/m);
    return ended.screen;
  }

  /** Installs one host without ssh. @returns the screen */
  install(site: number, custodians = ['Carl', 'Eve']): Promise<string> {
    const name = NODES[site]!;
    this.host(site).receive(this.vault('hosts', name));
    return this.host(site).type(
      INSTALL_BY_HAND.replace('node-1', name),
      this.room.inTurn(custodians, 'nodes'),
    );
  }

  /** As `install`, for a spare that must wait for a restore. */
  async installInQuarantine(site: number): Promise<void> {
    await expect(this.install(site)).rejects.toThrow(/in quarantine.*expected 6/s);
  }

  async installAll(): Promise<void> {
    for (const site of SITES) await this.install(site);
    await this.allVote();
  }

  async unlock(site: number): Promise<void> {
    for (const name of ['Carl', 'Eve'])
      await this.host(site).type(inline('holdfast custodian give'), this.room.custodian(name, 'nodes'));
  }

  /** Runs a command that waits for the custodians for publishing, who then come. @returns the screen */
  async publish(command = PUBLISH): Promise<string> {
    const screen = await this.operator.type(command, this.room.inTurn(['Carl', 'Dora'], 'publishing'));
    expect(screen).toContain('the cards for the role "publishing"');
    return screen;
  }

  allVote(): Promise<void> {
    return untilAllVote(this.hosts, this.ports);
  }

  /** Waits until a node's /ready contains this text. */
  async until(site: number, text: string): Promise<void> {
    const readiness = async () => (await fetch(`${this.metricsUrl(site)}/ready`)).text();
    await expect.poll(readiness, PATIENT).toContain(text);
  }

  /** Stops a site's server meanwhile, so that `work` needs the votes and shares of both others. */
  async without(site: number, work: () => Promise<void>): Promise<void> {
    for (const each of SITES) await this.until(each, `"inReach":${SITES.length}`);
    await this.host(site).type('systemctl stop holdfast-server');
    await work();
    await this.host(site).type('systemctl start holdfast-server');
    await this.allVote();
  }

  /** From now on the user is at a device that knows nothing of her account, and so cannot help the fleet. */
  async useNewDevice(): Promise<void> {
    this.#devices += 1;
    await this.operator.type(`${commandsOf('6.')[0]} --home ~/device-${this.#devices}`, user());
  }

  get #restoreCommand(): string {
    return `holdfast restore ~/backups --to ~/restored --home ~/device-${this.#devices}`;
  }

  /** The nodes delay the guess that follows four wrong ones. */
  async expectWrongGuessLeaves(guesses: number): Promise<void> {
    const { screen } = await this.operator.try(this.#restoreCommand, user('111222'));
    expect(screen).toContain(`the passcode is wrong; ${guesses} guesses are left`);
  }

  /** Restores the backup of step 6 with the passcode, which gives all guesses back. */
  async expectBackupOpens(): Promise<void> {
    expect(await this.operator.type(this.#restoreCommand, user())).toContain('Passcode:');
    await this.operator.type('diff -r ~/Documents ~/restored && rm -r ~/restored');
  }
}
