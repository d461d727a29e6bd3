/** The remote shell of `holdfast deploy apply` shows what ssh says, and ends when its admin has vanished. */
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { expect, test, vi } from 'vitest';
import { RemoteShell } from '../../../src/operator/apply/remote-shell.ts';
import { LocalMachines } from './local-machines.ts';

const PATIENT = { timeout: 20_000 };
const SSH = '#!/bin/sh\nfor last; do :; done\n';

test('what ssh says is shown while it waits, also without the end of the line', async () => {
  const machines = new LocalMachines();
  const wait = `until [ -e ${machines.at('approved')} ]; do sleep 0.1; done`;
  machines.write(
    'bin/ssh',
    `${SSH}printf 'Visit https://login.example.org' >&2; ${wait}; exec sh -c "$last"`,
  );
  using written = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  await using shell = new RemoteShell('one');
  const answer = shell.read('echo yes');
  await expect
    .poll(() => written.mock.calls.join(), PATIENT)
    .toContain('one: Visit https://login.example.org');
  machines.write('approved');
  expect(await answer).toBe('yes');
});

test.for([0, 1, 1 << 20, (2 << 20) + 1])(
  'a file of %i bytes arrives, and the shell goes on',
  async (size) => {
    const machines = new LocalMachines();
    writeFileSync(machines.at('from'), randomBytes(size));
    await using shell = new RemoteShell('one');
    await shell.upload(machines.at('from'), machines.at('to'));
    expect(await shell.read(`cmp ${machines.at('from')} ${machines.at('to')} && echo same`)).toBe('same');
  },
);

test.for([
  // dd passes the first bytes on, and then the connection stays open, and silent.
  ['an upload', (stall: string) => `{ dd bs=1 count=9000 status=none; ${stall}; } | sh -c "$last"`],
  ['a long answer', (stall: string) => `sh -c "$last" | { dd bs=1 count=9000 status=none; ${stall}; }`],
] as const)(
  'a connection that stalls during %s frees its lock, and removes its upload',
  async ([what, ssh]) => {
    const machines = new LocalMachines();
    const [lock, upload] = [machines.at('lock'), machines.at('upload')];
    const stall = `until [ -e ${machines.at('ended')} ]; do sleep 0.1; done`;
    machines.write('bin/ssh', `${SSH}${ssh(stall)}`);
    writeFileSync(machines.at('from'), randomBytes(500_000));
    await using shell = new RemoteShell('one', 2);
    await shell.run(`exec 8>${lock}; flock 8; echo old >${upload}`);
    await shell.atExit(`rm ${upload}`);
    expect(readFileSync(upload, 'utf8')).toBe('old\n');
    const stalled =
      what === 'an upload' ? shell.upload(machines.at('from'), upload) : shell.readLong('seq 200000');
    const outcome = stalled.catch(() => 'failed');
    await expect.poll(() => spawnSync('flock', ['-n', lock, 'true']).status, PATIENT).toBe(0);
    expect(existsSync(upload)).toBe(false);
    machines.write('ended');
    expect(await outcome).toBe('failed');
  },
);
