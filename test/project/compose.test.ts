/**
 * What Docker Compose makes of compose.yaml, and what a checkout needs on other systems.
 * test/docs/compose.test.ts runs the containers.
 * @needs containers
 */
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { chooseParameters } from '../../src/operator/local/run.ts';
import { ROOT, readPage } from '../docs/pages.ts';

const COMPOSE = join(ROOT, 'node_modules/.conda/bin/docker-compose');

interface Service {
  readonly user: string;
  readonly depends_on?: object;
  readonly cap_add?: readonly string[];
  readonly ports?: readonly { host_ip: string; published: string; target: number }[];
  readonly volumes: readonly { type: string; source: string; read_only?: true }[];
}

function servicesOf(): Record<string, Service> {
  const args = ['--profile', 'person', 'config', '--format', 'json'];
  return JSON.parse(execFileSync(COMPOSE, args, { cwd: ROOT, env: {}, encoding: 'utf8' })).services;
}

describe.runIf(existsSync(COMPOSE))('compose.yaml', () => {
  it('needs no variable', () => {
    expect(readPage('compose.yaml')).not.toContain('$');
  });

  it('stops each server before its core', () => {
    const services = servicesOf();
    for (const n of [1, 2, 3, 4, 5]) expect(services[`node-${n}`]?.depends_on).toHaveProperty(`core-${n}`);
  });

  it('publishes only the ports for clients, and only on loopback', async () => {
    const { nodes, accountsPort, vaultPagePort } = await chooseParameters(5, 'pinned', 18_400);
    const wanted = [...nodes.map(({ publicPort }) => publicPort), accountsPort, vaultPagePort];
    expect(Object.values(servicesOf()).flatMap(({ ports = [] }) => ports)).toMatchObject(
      wanted.map((port) => ({ host_ip: '127.0.0.1', published: `${port}`, target: port })),
    );
  });

  it('has no volume that only the CLI uses, because `down --volumes` would keep that', () => {
    const { person, ceremony } = servicesOf();
    for (const { type, source } of person?.volumes ?? [])
      if (type === 'volume') expect(ceremony?.volumes).toContainEqual(expect.objectContaining({ source }));
  });

  it('mounts each HSM token only in its core and the ceremony, and a host folder only in the CLI', () => {
    const services = servicesOf();
    const having = (fits: (volume: Service['volumes'][number]) => boolean) =>
      Object.keys(services).filter((name) => services[name]?.volumes.some(fits));
    expect(having(({ type }) => type !== 'volume')).toEqual(['person']);
    for (const n of [1, 2, 3, 4, 5]) {
      const [core, server] = [`core-${n}`, `node-${n}`];
      expect(having(({ source }) => source === core)).toEqual(['ceremony', core]);
      expect(having(({ source }) => source === `store-${n}`)).toEqual(['ceremony', server]);
      expect(having((one) => one.source === `shared-${n}` && !one.read_only)).toEqual(['ceremony', core]);
      expect([services[core]?.user, services[server]?.user]).toEqual(['10001:10001', '10002:10002']);
      expect(services[core]?.cap_add ?? services[server]?.cap_add).toBeUndefined();
    }
  });
});

describe('a checkout on Windows or macOS', () => {
  const git = (...args: string[]) => execFileSync('git', args, { cwd: ROOT, encoding: 'utf8' });

  it('needs no symbolic link, and no name that these systems refuse or confuse', () => {
    expect(git('ls-files', '--stage').match(/^120000 .*/gm)).toBeNull();
    const paths = git('ls-files', '-z').toLowerCase().split('\0');
    const refused = /[<>:"\\|?*]|[. ](\/|$)|(^|\/)(con|prn|aux|nul|com\d|lpt\d)([./]|$)/;
    expect(paths.filter((path) => refused.test(path))).toEqual([]);
    expect(new Set(paths).size).toBe(paths.length);
    // Windows allows 260 characters, including the folder of the clone.
    expect(paths.filter((path) => path.length > 200)).toEqual([]);
  });

  it('keeps the line ends of scripts', () => {
    expect(git('-c', 'core.autocrlf=true', 'cat-file', '--filters', ':scripts/setup.sh')).not.toContain('\r');
  });
});
