/** One disk of the default image, moved through the controllers and network cards that QEMU can imitate. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { efiPartitionOf } from '../../src/appliance/image-builder/disk.ts';
import { callAgent } from '../../src/appliance/operator-client/client.ts';
import { enrol } from '../../src/appliance/operator-client/enrol.ts';
import { reachHost } from '../../src/operator/appliance/custody-calls.ts';
import { manufactureTpm } from '../../src/operator/dev/simulation/software-tpm.ts';
import { freePorts } from '../../src/operator/local/ports.ts';
import { signerFromPem } from '../../src/operator/signer.ts';
import * as v from '../../src/protocol/base/schema.ts';
import { MAIN } from '../cli/holdfast.ts';
import { at, build, command, HOUR_MS, PATIENT } from './appliances.ts';

const GIB = 2 ** 30;
const DISK = at('disk.raw');
const run = (program: string, ...args: string[]) =>
  execFileSync(program, args, { encoding: 'utf8', stdio: 'pipe' });

/** The partition of the state, as e2fsprogs name it. */
function state(): string {
  const { start } = JSON.parse(run('sfdisk', '--json', DISK)).partitiontable.partitions[4];
  return `${DISK}?offset=${start * 512}`;
}
const superblock = (field: string) =>
  new RegExp(`^${field}: +(.+)`, 'm').exec(run('dumpe2fs', '-h', state()))![1]!;
const debugfs = (request: string) => run('debugfs', '-w', '-R', request, state());

beforeAll(async () => {
  const key = (await command('ceremony', 'key', '--out', at('ada.key'))).out.trim();
  await build('image');
  await command('appliance', 'disk', at('image'), '--operator', key, '--size', '4', '--out', DISK);
  await manufactureTpm(at('tpm'), at('maker'));
}, HOUR_MS);

/** @param first a command for QEMU's monitor, while the firmware runs */
async function boot(hardware: string, first = '') {
  const [port] = await freePorts(1);
  const url = `https://127.0.0.1:${port}`;
  const devices = `${hardware} -monitor unix:monitor,server,nowait`.split(/\s+/);
  for (const file of ['variables.fd', 'monitor']) rmSync(at(file), { force: true });
  writeFileSync(at('vm.json'), JSON.stringify({ inward: [[port, 8445]], outward: [], devices }));
  const vm = spawn(process.execPath, [MAIN, 'dev', 'vm', at('vm.json')], {
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  const ended = once(vm, 'exit');
  onTestFinished(async () => {
    vm.kill();
    await ended;
  });
  await expect.poll(() => existsSync(at('monitor')), { timeout: 120_000 }).toBe(true);
  const monitor = connect(at('monitor'))
    .on('error', () => undefined)
    .resume();
  monitor.write(`${first}\n`);
  await expect
    .poll(() => callAgent({ url, silenceMs: 10_000 }, '/v1/status', v.unknown()), PATIENT)
    .toBeDefined();
  const signer = signerFromPem(readFileSync(at('ada.key'), 'utf8'));
  const { access } = await reachHost({ ...(await enrol(url)), url }, signer);
  return {
    logs: async () => (await callAgent(access, '/v1/logs', v.array(v.string()))).join('\n'),
    async expectCleanStop(by: 'button' | 'operator') {
      if (by === 'button') monitor.write('system_powerdown\n');
      else await callAgent(access, '/v1/stop', v.unknown(), {});
      expect(await ended).toEqual([0, null]);
      expect(superblock('Filesystem features')).not.toContain('needs_recovery');
      run('e2fsck', '-f', '-n', state());
    },
  };
}

test('the image works with SATA, a cable in the second network card only, and the power button', {
  timeout: HOUR_MS,
}, async () => {
  const host = await boot(
    `-serial file:serial.log -device ide-hd,drive=disk
     -device e1000e,id=unplugged,romfile= -device e1000e,netdev=net,romfile=`,
    'set_link unplugged off',
  );
  await expect.poll(host.logs, PATIENT).toContain('Address: 10.0.2.15, port 8445 (eth1');
  expect(await host.logs()).not.toMatch(/could not grow|unchecked/);
  await host.expectCleanStop('button');
  expect(readFileSync(at('serial.log'), 'utf8')).toContain('agent: listens on port');
  expect(superblock('Reserved block count')).toBe('16384');
});

test('the image works with SAS, a fixed address, and a full file system', { timeout: HOUR_MS }, async () => {
  debugfs('write /dev/null filler');
  debugfs(`fallocate filler 0 ${Number(superblock('Free blocks')) - 2}`);
  expect(Number(superblock('Free blocks'))).toBeLessThan(4);
  execFileSync('mcopy', ['-i', efiPartitionOf(DISK), '-', '::network'], {
    input: '10.0.2.15/24 10.0.2.2 10.0.2.3\n',
  });
  // OVMF has no driver for this controller, so it starts a copy of the EFI partition.
  run('dd', `if=${DISK}`, `of=${at('efi.raw')}`, 'bs=1M', 'skip=1', 'count=256', 'conv=sparse');
  const host = await boot(
    `-serial file:serial.log -drive if=virtio,format=raw,file=efi.raw
     -device megasas-gen2 -device scsi-hd,drive=disk -device vmxnet3,netdev=net,romfile=`,
  );
  await host.expectCleanStop('operator');
});

test('the image works with NVMe, a screen and no serial port, and a larger disk with a fault', {
  timeout: HOUR_MS,
}, async () => {
  debugfs('set_inode_field appliance links_count 9');
  truncateSync(DISK, 6 * GIB);
  const host = await boot('-device ramfb -device nvme,serial=1,drive=disk -device e1000,netdev=net,romfile=');
  await expect.poll(host.logs, PATIENT).toMatch(/ref count is 9.*State: blank/s);
  await host.expectCleanStop('button');
  expect(Number(superblock('Block count')) * 4096).toBeGreaterThan(2.5 * GIB);
});
