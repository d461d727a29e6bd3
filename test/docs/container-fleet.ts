/**
 * The operator, custodians and user of the production guide, for a fleet in the containers of one sandbox.
 * @needs containers
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { parse, stringify } from 'yaml';
import { startProvider, WITH_DPOP } from '../e2e/web/provider.ts';
import { type Machine, pathWithCommand, Room, user } from './machines.ts';
import { codeBlocks } from './pages.ts';
import { commandsOf, GUIDE } from './production-fleet.ts';

/** Each look starts a program. */
export const SLOWLY = { timeout: 300_000, interval: 3_000 };

interface ContainerHost {
  readonly folder: string;
  readonly address: string;
  terminal(cwd: string): Machine;
}

export class ContainerFleet {
  file = parse(codeBlocks(GUIDE, 'yaml')[0]!);
  readonly room = new Room();
  readonly operator: Machine;
  readonly #host: ContainerHost;
  readonly #servers: { close(): void }[] = [];

  constructor(host: ContainerHost) {
    this.#host = host;
    mkdirSync(this.vault());
    this.operator = host.terminal(this.vault());
  }

  vault(...parts: string[]): string {
    return join(this.#host.folder, 'vault', ...parts);
  }

  /** Runs a command beside the deployment file. */
  type(line: string): Promise<string> {
    return this.operator.type(line, this.room.person);
  }

  /** @param main of another release than today's */
  async useCommand(main?: string): Promise<void> {
    pathWithCommand(this.operator.home, main);
    await this.type('export PATH=~/bin:$PATH');
  }

  /** Saves `file`, and runs this command of `holdfast deploy`. */
  deploy(command: string): Promise<string> {
    writeFileSync(this.vault('holdfast.yaml'), stringify(this.file));
    return this.type(`holdfast deploy ${command}`);
  }

  /** Steps 2 and 3. */
  async holdCeremony(): Promise<void> {
    const [makeKey = '', init = ''] = commandsOf('2.');
    const { people } = this.file;
    people.observers[0].key = (await this.type(makeKey)).trim();
    await this.type(init);
    people.operator.key = parse(readFileSync(this.vault('holdfast.yaml'), 'utf8')).people.operator.key;
    await this.#startLogin();
    await this.deploy('ceremony');
  }

  /** Writes NAME.pem and NAME.key, for a server on the host. */
  async makeCertificate(name: string): Promise<void> {
    await this.type(
      `openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=${name} -addext subjectAltName=IP:${this.#host.address} -keyout ${name}.key -out ${name}.pem`,
    );
  }

  /** The provider runs in this process. A Unix socket leads into the sandbox, where containers need TLS to reach it. */
  async #startLogin(): Promise<void> {
    const provider = await startProvider({ ...WITH_DPOP, deviceFlow: { enabled: true } });
    const { port } = new URL(provider.issuer);
    const relay = createServer((socket) =>
      pipeline(socket, connect(Number(port), '127.0.0.1'), socket, () => undefined),
    );
    this.#servers.push(provider, relay.listen(this.vault('login')));
    await this.makeCertificate('login');
    for (const listener of [
      `TCP-LISTEN:${port}`,
      'OPENSSL-LISTEN:7443,cert=login.pem,key=login.key,verify=0',
    ])
      void this.#host.terminal(this.vault()).try(`socat ${listener},fork UNIX-CONNECT:login`);
    const node = { jwksUrl: `https://${this.#host.address}:7443/jwks` };
    Object.assign(this.file.login, { issuer: provider.issuer, caFile: 'login.pem', node });
  }

  /** Two custodians type this command. @returns how it ends for the second */
  async give(command: string): ReturnType<Machine['try']> {
    await this.operator.type(command, this.room.custodian('Carl', 'nodes'));
    return this.operator.try(command, this.room.custodian('Eve', 'nodes'));
  }

  /** Step 6. */
  async backUp(): Promise<void> {
    await this.type('mkdir ~/Documents && echo Dear Bob >~/Documents/letter.txt');
    for (const line of commandsOf('6.')) await this.operator.type(line, user());
  }

  async restoreOnNewDevice(): Promise<void> {
    for (const line of [commandsOf('6.')[0], 'holdfast restore ~/backups --to ~/restored'])
      await this.operator.type(`${line} --home ~/new-device`, user());
    await this.type('diff -r ~/Documents ~/restored && rm -r ~/restored ~/new-device');
  }

  close(): void {
    for (const server of this.#servers) server.close();
  }
}
