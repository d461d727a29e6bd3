/**
 * A witness's folder with a SoftHSM token, as an operator makes it. Every program is a process of its own.
 */

import { execFileSync, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { makeTlsCertificates } from '../../../src/operator/local/certificates.ts';
import { inheritedEnvironment } from '../../../src/operator/local/layout.ts';
import { fromBase64url } from '../../../src/protocol/base/bytes.ts';
import { HOUR_MS } from '../../../src/protocol/base/durations.ts';
import type { ConfigFile } from '../../../src/transparency/witness/config.ts';
import { MAIN } from '../../cli/holdfast.ts';
import { PIN, SOFTHSM } from '../../hsm/pkcs11/softhsm.ts';
import { QUICK_START } from '../../quick-start.ts';

const INIT_TOKEN = join(import.meta.dirname, '../../../softhsm/init-token.sh');

export interface WitnessFolder {
  readonly folder: string;
  readonly path: (...parts: readonly string[]) => string;
  readonly write: (name: string, text: string) => void;
  readonly remove: () => void;
}

export function makeWitnessFolder(): WitnessFolder {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-witness-'));
  const path = (...parts: readonly string[]) => join(folder, ...parts);
  return {
    folder,
    path,
    write: (name, text) => {
      mkdirSync(join(path(name), '..'), { recursive: true });
      writeFileSync(path(name), text, { mode: 0o600 });
    },
    remove: () => rmSync(folder, { recursive: true, force: true }),
  };
}

export type Settings = Pick<ConfigFile, 'name'> & Partial<ConfigFile>;

/** Makes the folder, the token and the configuration, without `holdfast witness setup`. */
export function addWitness({ path, write }: WitnessFolder, member: string, settings: Settings): string {
  write(`${member}/pin`, `${PIN}\n`);
  write(`${member}/so-pin`, '12345678\n');
  execFileSync(INIT_TOKEN, [path(member), member, path(member, 'so-pin'), path(member, 'pin')], {
    stdio: 'pipe',
  });
  const config: ConfigFile = {
    dataDir: 'data',
    token: { module: SOFTHSM, label: member, pinFile: 'pin' },
    public: {
      host: '127.0.0.1',
      port: 0,
      tlsCertificateFile: 'tls.pem',
      tlsKeyFile: 'tls-key.pem',
      requestsPerMinute: 100_000,
    },
    ...settings,
  };
  write(`${member}/witness.json`, JSON.stringify(config));
  return path(member, 'witness.json');
}

export const environmentOf = ({ path }: WitnessFolder, member: string) => ({
  ...inheritedEnvironment(),
  SOFTHSM2_CONF: path(member, 'softhsm2.conf'),
});

export interface SetUp {
  readonly witness: string;
  readonly log?: string;
  readonly mlDsa?: string;
  readonly tlsKey: string;
}

/** @throws what the CLI wrote, unless it ended with 0 */
export function setUp(site: WitnessFolder, member: string): SetUp {
  const args = [MAIN, 'witness', 'setup', '--config', site.path(member, 'witness.json'), '--json'];
  return JSON.parse(
    execFileSync(process.execPath, args, {
      env: environmentOf(site, member),
      stdio: 'pipe',
      encoding: 'utf8',
    }),
  );
}

/** TLS certificates, by member, for the keys that setup printed, and the authority that clients trust. */
export async function certify(site: WitnessFolder, keys: Readonly<Record<string, SetUp>>): Promise<string> {
  const servers = Object.entries(keys).map(([name, { tlsKey }]) => ({ name, tlsKey: fromBase64url(tlsKey) }));
  const { authority, servers: made } = await makeTlsCertificates(
    servers,
    Date.now() - HOUR_MS,
    Date.now() + 24 * HOUR_MS,
  );
  for (const [name, pem] of made) site.write(`${name}/tls.pem`, pem);
  site.write('ca.pem', authority);
  return authority;
}

export interface Running {
  readonly url: string;
  /** The address of the operator's listener, if the witness keeps a log. */
  readonly operatorUrl: string | undefined;
  readonly output: () => string;
  /** Asks the witness to stop. @returns its exit code */
  readonly stop: () => Promise<number | null>;
  readonly kill: () => Promise<void>;
}

/** Runs `holdfast witness start` until it says where it listens. @throws what it wrote if it ends before */
export async function start(site: WitnessFolder, member: string): Promise<Running> {
  const child = spawn(
    process.execPath,
    [...QUICK_START, MAIN, 'witness', 'start', '--config', site.path(member, 'witness.json')],
    {
      env: environmentOf(site, member),
      stdio: ['ignore', 'ignore', 'pipe'],
    },
  );
  let output = '';
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    output += text;
  });
  const ended = new Promise<number | null>((resolve) => child.once('close', resolve));
  const listening = /^witness \S+: everyone (\S+)(?:, operator (\S+))?$/m;
  for (;;) {
    const over = await Promise.race([
      ended,
      new Promise<'runs'>((resolve) => setTimeout(resolve, 20, 'runs')),
    ]);
    if (over !== 'runs') throw new Error(`ended with ${over}: ${output}`);
    if (listening.test(output)) break;
  }
  const [, all = '', operator] = listening.exec(output) ?? [];
  return {
    url: `https://${all}`,
    operatorUrl: operator && `https://${operator}`,
    output: () => output,
    stop: () => {
      child.kill('SIGTERM');
      return ended;
    },
    kill: async () => {
      child.kill('SIGKILL');
      await ended;
    },
  };
}
