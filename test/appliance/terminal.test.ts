/** Tests the serial port and the screen of an appliance. A named pipe stands in for a slow port. */
import { execFileSync } from 'node:child_process';
import { constants, mkdtempSync, openSync, rmSync } from 'node:fs';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { screenLines } from '../../src/appliance/system/screen.ts';
import { Terminal } from '../../src/appliance/system/terminal.ts';
import { NO_ID } from '../../src/protocol/base/bytes.ts';

it('a serial port that nobody reads drops only complete lines, and gets new ones once it drains', async ({
  onTestFinished,
}) => {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-terminal-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, 'port');
  execFileSync('mkfifo', [path]);
  const fd = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  const terminal = new Terminal(path);
  const lines = Array.from({ length: 1000 }, (_, i) => `${i} ${'é'.repeat(3000)}`);
  for (const line of lines) terminal.write(`${line}\n`);

  let read = '';
  const port = new Socket({ fd, writable: false }).setEncoding('utf8').on('data', (text) => {
    read += text;
  });
  onTestFinished(() => void port.destroy());
  const afterOneMore = () => {
    terminal.write('later\n');
    return read;
  };
  await expect.poll(afterOneMore, { timeout: 30_000 }).toContain('\nlater\n');
  const arrived = read.slice(0, read.indexOf('\nlater')).split('\n');
  expect(arrived).toEqual(lines.slice(0, arrived.length));
  expect(arrived.length).toBeLessThan(lines.length / 2);
});

it.each(['/dev/full', '/no/such/port'])('writing to the broken terminal %s does not throw', (path) => {
  expect(() => new Terminal(path).write('a line\n')).not.toThrow();
});

it('the screen names the cause of a lost token, and shows only addresses that others can reach', () => {
  const problem = { cause: 'old-disk', message: '\x1b[2J' } as const;
  const status = { image: NO_ID, serial: 2, state: 'lost', problem, custody: undefined } as const;
  const local = { address: 'fe80::1', internal: false, mac: '02:00:00:00:00:01' };
  const lo = [{ ...local, address: '127.0.0.1', internal: true }];
  expect(screenLines(status, { lo, eth1: [local, { ...local, address: '192.0.2.5' }] }).slice(2)).toEqual([
    'State: cannot open its token; do not overwrite this disk (old-disk)',
    'Address: 192.0.2.5, port 8445 (eth1, 02:00:00:00:00:01)',
  ]);
  expect(screenLines(status, { lo, eth1: [local] }).at(-1)).toMatch(/none yet/);
});
