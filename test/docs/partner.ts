/** A witness or a cosigner of the production guide, who runs the commands of docs/operate/witness.md. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { Machine, pathWithCommand } from './machines.ts';
import { commandsUnder, indentedCommand } from './pages.ts';

const pageCommand = (verb: string): string =>
  indentedCommand('docs/operate/witness.md', `holdfast witness ${verb}`);

export class Partner extends Machine {
  readonly #vault: string;
  #running: ChildProcess | undefined;

  /** @param vault the operator's folder, which also has the trial's authority */
  constructor(home: string, vault: string) {
    super(home, home, pathWithCommand(home));
    this.#vault = vault;
  }

  /** @param operatorPort only for a witness @param witness only for its standby */
  async offer(name: string, port: number, operatorPort?: number, witness?: Partner): Promise<void> {
    const [ca, key] = ['ca.pem', 'ca-key.pem'].map((file) => join(this.#vault, file));
    if (witness) cpSync(join(witness.home, 'offer.json'), join(this.home, 'witness-offer.json'));
    const init = (
      witness ? commandsUnder('docs/operate/witness.md', 'Name a standby')[0]! : pageCommand('init')
    )
      .replace(/\w+\.example\.org:8443/, `localhost:${port}`)
      .replace(
        / --log| --standby \S+/,
        operatorPort === undefined ? '' : `$& --operator-port ${operatorPort}`,
      );
    await this.type(`${init} --ca ${ca}`);
    await this.type(
      `openssl x509 -req -in tls.csr -copy_extensions copy -days 825 -CA ${ca} -CAkey ${key} -out tls.pem`,
    );
    const file = join(this.home, 'witness.json');
    writeFileSync(file, readFileSync(file, 'utf8').replaceAll('"port"', '"host": "127.0.0.1", "port"'));
    cpSync(join(this.home, 'offer.json'), join(this.#vault, name));
  }

  configureLog(keys: object): void {
    const file = join(this.home, 'witness.json');
    const config = JSON.parse(readFileSync(file, 'utf8'));
    writeFileSync(file, JSON.stringify({ ...config, log: { ...config.log, ...keys } }));
  }

  /** Joins, and starts or restarts. @returns what it showed before the person agreed */
  async join(): Promise<string> {
    cpSync(join(this.#vault, 'request.json'), join(this.home, 'request.json'));
    const screen = await this.type(pageCommand('join'), (shown) =>
      shown.includes('[y/N]') ? 'y' : undefined,
    );
    await this.stop();
    const { SOFTHSM2_CONF: _, ...env } = process.env;
    const [, ...args] = pageCommand('start').split(' ');
    this.#running = spawn(join(this.home, 'bin/holdfast'), args, { cwd: this.home, env });
    let log = '';
    this.#running.stderr?.on('data', (text) => {
      log += text;
    });
    await expect.poll(() => log, { timeout: 120_000 }).toContain(': everyone 127.0.0.1');
    return screen;
  }

  /** @returns the screen */
  approve(file = 'proposals.json', command = pageCommand('approve')): Promise<string> {
    cpSync(join(this.#vault, file), join(this.home, file));
    return this.type(command, (shown) => (shown.includes('[y/N]') ? 'y' : undefined));
  }

  async stop(): Promise<void> {
    if (this.#running?.kill()) await once(this.#running, 'exit');
    this.#running = undefined;
  }
}
