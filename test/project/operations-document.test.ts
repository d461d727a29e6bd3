/**
 * The systemd units match the programs, and systemd accepts them.
 * @needs hosts
 */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { EXIT } from '../../src/platform/terminal/report.ts';

const project = join(import.meta.dirname, '../..');
const fileOf = (part: string) => join(project, `deploy/holdfast-${part}.service`);
const unitOf = (part: string) => readFileSync(fileOf(part), 'utf8');
const UNITS = ['core', 'server'];

test('the unit does not restart a core whose PIN was refused', () => {
  expect(unitOf('core')).toContain(`RestartPreventExitStatus=${EXIT.pinRefused}`);
});

test.each(UNITS)('the unit of the %s starts the launcher with options that it has', (part) => {
  const [, args] = /launch\.ts \\\n(.*)$/m.exec(unitOf(part))!;
  const launcher = readFileSync(join(project, 'src/node/release/launch.ts'), 'utf8');
  for (const [, option] of args!.split(' -- ')[0]!.matchAll(/--([a-z]+)/g))
    expect(launcher).toContain(`${option}: {`);
  expect(args).toContain(` -- node ${part} --config `);
});

test("core and server run as different users, who share only the group of the core's socket", () => {
  const [core, server] = ['core', 'server'].map((part) =>
    Object.fromEntries([...unitOf(part).matchAll(/^(\w+)=(.*)$/gm)].map(([, key, value]) => [key, value])),
  );
  expect(core).toMatchObject({ User: 'holdfast', Group: 'holdfast-socket', StateDirectoryMode: '0700' });
  expect(server).toMatchObject({ User: 'holdfast-server', SupplementaryGroups: core.Group });
  expect(server.InaccessiblePaths).toContain(`/var/lib/${core.StateDirectory}`);
  const users = readFileSync(join(project, 'deploy/holdfast.sysusers.conf'), 'utf8');
  expect(users.match(/(?<=^[ug] )\S+/gm)).toEqual([core.User, server.User, 'holdfast-acme', core.Group]);
});

const analyze = spawnSync('systemd-analyze', ['--version']).status === 0;

test.runIf(analyze).each([...UNITS, 'certificate'])(
  'systemd accepts every line of the unit of the %s',
  (part) => {
    const { stderr } = spawnSync('systemd-analyze', ['verify', fileOf(part)], {
      encoding: 'utf8',
    });
    expect(stderr).not.toMatch(/Unknown (key|section)|Failed to parse|Invalid/);
  },
);

test.runIf(analyze).each(UNITS)('systemd rates the security exposure of the %s as low', (part) => {
  const file = fileOf(part);
  const { stdout } = spawnSync('systemd-analyze', ['security', '--offline=true', '--no-pager', file], {
    encoding: 'utf8',
  });
  expect(Number(/exposure level for \S+ ([\d.]+)/.exec(stdout)?.[1]), stdout).toBeLessThanOrEqual(1.5);
});

test('the server’s systemd unit does not start the core’s, which would try a refused PIN again', () => {
  expect(unitOf('server')).not.toMatch(/^(Wants|Requires|BindsTo|Upholds)=.*holdfast-core/m);
});
