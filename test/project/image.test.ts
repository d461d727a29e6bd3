/**
 * Five nodes run in containers of the image, each with the code that the launcher verified, and serve a restore.
 * The image is published with its bill of materials, and somebody who has only the public key checks both.
 * @needs image
 */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { freePorts } from '../../src/operator/local/ports.ts';
import { end } from '../end.ts';

const root = join(import.meta.dirname, '../..');
const image = join(root, 'scripts/image');
process.env['PATH'] += `:${join(root, 'node_modules/.image-tools/bin')}`;
const has = (...programs: string[]) =>
  programs.every((name) => spawnSync(name, ['--help']).error === undefined);
const able = process.getuid?.() === 0 && has('buildah');
const MINUTES_MS = 60_000;

it.runIf(able)(
  'the image runs a fleet through which a folder is backed up and restored',
  () => {
    execFileSync(image, ['build'], { cwd: root, stdio: 'ignore' });
    const said = execFileSync(image, ['fleet'], {
      cwd: root,
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    expect(said.trimEnd().split('\n').at(-1)).toBe('image: ok');
  },
  40 * MINUTES_MS,
);

it.runIf(able && has('docker-registry', 'syft', 'cosign'))(
  'the image is published with its bill of materials, both signed',
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'holdfast-registry-'));
    const [port] = await freePorts(1);
    const at = `127.0.0.1:${port}`;
    const config = {
      version: 0.1,
      storage: { filesystem: { rootdirectory: join(folder, 'data') } },
      http: { addr: at },
    };
    writeFileSync(join(folder, 'registry.yml'), JSON.stringify(config));
    const registry = spawn('docker-registry', ['serve', join(folder, 'registry.yml')], { stdio: 'ignore' });
    const env = { ...process.env, COSIGN_PASSWORD: 'any' };
    const run = (program: string, ...args: string[]) =>
      execFileSync(program, args, {
        cwd: folder,
        env,
        encoding: 'utf8',
        stdio: ['ignore', 'pipe', 'ignore'],
        maxBuffer: 1 << 28,
      });
    try {
      run('cosign', 'generate-key-pair');
      const published =
        run(image, 'publish', `${at}/holdfast:1`, join(folder, 'cosign.key')).trimEnd().split('\n').at(-1) ??
        '';
      const checks = ['--key', 'cosign.pub', '--insecure-ignore-tlog'];
      expect(run('cosign', 'verify', ...checks, published)).toContain(published.split('@')[1]);
      const { payload } = JSON.parse(
        run('cosign', 'verify-attestation', ...checks, '--type', 'cyclonedx', published),
      ) as {
        payload: string;
      };
      const bill = Buffer.from(payload, 'base64').toString();
      for (const name of ['softhsm2', 'pkcs11js', 'undici']) expect(bill).toContain(`"name":"${name}"`);
    } finally {
      await end(registry);
      rmSync(folder, { recursive: true });
    }
  },
  10 * MINUTES_MS,
);
