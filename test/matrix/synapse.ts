/**
 * A real Synapse on loopback, with the module and the settings of docs/integrate/vault.md.
 * @needs matrix
 */
import { execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { vi } from 'vitest';
import { parse } from 'yaml';
import { freePorts } from '../../src/operator/local/ports.ts';
import { codeBlocks, ROOT, readPage } from '../docs/pages.ts';
import { end } from '../end.ts';

const LOGIN_PAGE = 'docs/integrate/login.md';
const GENEROUS = { per_second: 1000, burst_count: 1000 };

function configOf(folder: string, port: number): object {
  const [modules = ''] = codeBlocks('docs/integrate/vault.md', 'yaml');
  return {
    ...parse(modules.replace('/etc/synapse', folder)),
    server_name: 'example.org',
    listeners: [{ port, bind_addresses: ['127.0.0.1'], type: 'http', resources: [{ names: ['client'] }] }],
    database: { name: 'sqlite3', args: { database: ':memory:' } },
    signing_key: `ed25519 a ${randomBytes(32).toString('base64').replace('=', '')}`,
    macaroon_secret_key: randomBytes(32).toString('hex'),
    // It talks to no other server.
    federation_domain_whitelist: [],
    trusted_key_servers: [],
    report_stats: false,
    enable_registration: true,
    enable_registration_without_verification: true,
    allow_guest_access: true,
    bcrypt_rounds: 4,
    rc_registration: GENEROUS,
    rc_login: { address: GENEROUS, account: GENEROUS },
  };
}

export async function startSynapse(folder: string) {
  const [port = 0] = await freePorts(1);
  execFileSync('sh', ['-c', /openssl genpkey .*/.exec(readPage(LOGIN_PAGE))![0]], { cwd: folder });
  writeFileSync(join(folder, 'signer.py'), codeBlocks(LOGIN_PAGE, 'python')[0]!);
  writeFileSync(join(folder, 'homeserver.yaml'), JSON.stringify(configOf(folder, port)));
  const python = join(ROOT, 'node_modules/.synapse/bin/python');
  const child = spawn(python, ['-B', '-m', 'synapse.app.homeserver', '--config-path', 'homeserver.yaml'], {
    cwd: folder,
    env: { PYTHONPATH: `${folder}:${join(ROOT, 'examples/matrix')}` },
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  let log = '';
  child.stderr.on('data', (chunk) => {
    log = (log + chunk).slice(-4000);
  });
  const url = `http://127.0.0.1:${port}`;
  const isUp = async () => {
    if (child.exitCode !== null) throw new Error(`Synapse has ended: ${log}`);
    return fetch(`${url}/health`).catch(() => false);
  };
  await vi.waitUntil(isUp, { timeout: 300_000, interval: 500 }).catch(async (error) => {
    await end(child);
    throw error;
  });
  return { url, stop: () => end(child) };
}
