/**
 * One real image under OVMF with swtpm, beside two ordinary nodes: a power cut, an upgrade that fails, one that works,
 * and boots that must get no PIN. With --long, all three nodes are appliances.
 */
import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { readImage } from '../../src/appliance/image-builder/build.ts';
import { efiPartitionOf } from '../../src/appliance/image-builder/disk.ts';
import { CURRENT_KERNEL } from '../../src/appliance/system/boot-slots.ts';
import { signImage } from '../../src/operator/dev/fleet/appliance.ts';
import { start } from '../../src/operator/dev/fleet/processes.ts';
import { runOperator } from '../../src/operator/dev/fleet/publish.ts';
import { manufactureTpm } from '../../src/operator/dev/simulation/software-tpm.ts';
import { memberOf, requireLayout } from '../../src/operator/local/layout.ts';
import { NO_ID } from '../../src/protocol/base/bytes.ts';
import { sample } from '../sweep.ts';
import {
  at,
  build,
  codeOnPage,
  command,
  deposit,
  dev,
  expectVote,
  HOSTS,
  HOUR_MS,
  operator,
  PATIENT,
  statusOf,
  verified,
} from './appliances.ts';

const NODES = sample(['node-1'], ['node-2', 'node-3']);
const vm = (name: string) => at('fleet/node-1', name);
const copyDisk = (from: string, to: string) => execFileSync('cp', ['--sparse=always', from, to]);
const until = (node: string, status: object) =>
  expect.poll(() => statusOf(node), PATIENT).toMatchObject(status);

async function publish(images: readonly string[]): Promise<void> {
  const file = at('fleet/operator/operator.json');
  const config = JSON.parse(readFileSync(file, 'utf8'));
  config.fleets[0].measurements = [...images, NO_ID].map((digest) => ({
    digest,
    rebuild: 'holdfast appliance build',
  }));
  writeFileSync(file, JSON.stringify(config));
  await runOperator(at('fleet'), 'publish', () => undefined);
}

/** Appends to OVMF's store a boot entry for the genuine kernel with these arguments, and BootNext. */
function bootNextWith(commandLine: string): void {
  const wide = (text: string) => Buffer.from(`${text}\0`, 'utf16le');
  const u16 = (n: number) => Buffer.of(n & 0xff, n >> 8);
  const file = wide('\\EFI\\BOOT\\BOOTX64.EFI');
  const path = Buffer.concat([Buffer.of(4, 4), u16(4 + file.length), file, Buffer.of(0x7f, 0xff, 4, 0)]);
  const entry = Buffer.concat([
    Buffer.of(1, 0, 0, 0),
    u16(path.length),
    wide('other'),
    path,
    wide(commandLine),
  ]);
  const store = readFileSync(vm('variables.fd'));
  const aligned = (n: number) => (n + 3) & ~3;
  let end = 100;
  while (store.readUInt16LE(end) === 0x55aa)
    end = aligned(end + 60 + store.readUInt32LE(end + 36) + store.readUInt32LE(end + 40));
  for (const [name, data] of [
    [wide('Boot1234'), entry],
    [wide('BootNext'), u16(0x1234)],
  ] as const) {
    const head = Buffer.from(`aa553f0007000000${'00'.repeat(36)}61dfe48bca93d211aa0d00e098032b8c`, 'hex');
    head.writeUInt32LE(name.length, 36);
    head.writeUInt32LE(data.length, 40);
    end = aligned(end + Buffer.concat([head, name, data]).copy(store, end));
  }
  writeFileSync(vm('variables.fd'), store);
}

describe('appliances', { timeout: 2 * HOUR_MS }, () => {
  let [first, second] = ['', ''];

  test('have byte-identical images when they are built twice', async () => {
    const key = Buffer.alloc(32, 1).toString('base64url');
    first = await build('image-1', '--operator', key);
    await build('again', '--operator', key, '--lock', at('image-1/packages.lock'));
    for (const name of ['kernel.efi', 'root.img', 'disk.raw'])
      execFileSync('cmp', [at('image-1', name), at('again', name)]);
    second = await build('image-2', '--serial', '2', '--lock', at('image-1/packages.lock'));
  });

  test('start, and show their logs and checks to the operator', async () => {
    await dev('up', '--nodes', '3', '--appliance', `${NODES.length}`, '--image', at('image-1'));
    await deposit();
    expect((await operator('doctor', 'node-1')).out).toMatch(/ok +token +node-1 is there/);
    const { out } = await operator('logs', 'node-1');
    expect(out).toContain('the token is open');
    expect(out).not.toContain(readFileSync(vm('pin'), 'utf8').trim());
  });

  test('prove their image to `holdfast verify` and to the verify page', async () => {
    await until('node-1', { image: first, settled: true });
    await expect.poll(() => verified('node-1'), PATIENT).toMatch(/^good: .*runs the published image/);
    const shown = [0, 1, 2].map((site) => (site < NODES.length ? 'published image' : 'its own word'));
    await expect.poll(codeOnPage, PATIENT).toEqual(shown);
  });

  test('vote again after a power cut, with nobody present', async () => {
    await dev('stop', 'node-1', '--kill');
    await dev('start', 'node-1');
    await expectVote();
  });

  test('fall back to the old image if the new one does not boot', async () => {
    await publish([first, second]);
    for (const node of NODES) await signImage(at('fleet'), node, readImage(at('image-2')));
    cpSync(at('image-2'), at('damaged'), { recursive: true });
    writeFileSync(at('damaged/root.img'), Buffer.alloc(1 << 20));
    expect(await operator('upgrade', 'node-1', '--image', at('damaged'))).toMatchObject({ code: 0 });
    await expect
      .poll(() => readFileSync(vm('trace.log'), 'utf8'), PATIENT)
      .toContain('the new image did not get ready');
    await until('node-1', { image: first, settled: true });
  });

  test('are upgraded with nobody present', async () => {
    copyDisk(vm('disk.raw'), at('old.raw'));
    for (const node of NODES) {
      expect(await operator('upgrade', node, '--image', at('image-2'))).toMatchObject({ code: 0 });
      await until(node, { image: second, settled: true });
    }
    await publish([second]);
    for (const node of NODES) expect(await verified(node)).toMatch(/^good/);
    await expectVote();
  });

  test('power off when the operator says so', async () => {
    expect(await operator('stop', 'node-1')).toMatchObject({ code: 0 });
    await expect.poll(() => readFileSync(vm('trace.log'), 'utf8'), PATIENT).toContain('reboot: Power down');
    await dev('stop', 'node-1');
    copyDisk(vm('disk.raw'), at('good.raw'));
  });

  type Boot = [what: string, message: string, tamper: () => unknown];
  const otherCommandLine: Boot = [
    'a boot entry with another command line',
    'another image',
    () => {
      const [genuine] = /console=ttyS0[ -~]+rootblocks=\d+/.exec(
        readFileSync(at('image-2/kernel.efi'), 'latin1'),
      )!;
      bootNextWith(`${genuine} mitigations=off`);
    },
  ];
  // Each costs a boot. test/appliance/sealed-pin.test.ts tries them on a TPM without a machine.
  const furtherBoots: Boot[] = [
    [
      'one changed byte in the kernel image',
      'another image',
      () => {
        const kernel = readFileSync(at('image-2/kernel.efi'));
        kernel.write('H', kernel.indexOf('ID=holdfast') + 3);
        execFileSync('mcopy', ['-o', '-i', efiPartitionOf(vm('disk.raw')), '-', CURRENT_KERNEL], {
          input: kernel,
        });
      },
    ],
    ['the image from before the upgrade', 'another image', () => copyDisk(at('old.raw'), vm('disk.raw'))],
    [
      'the disk in another machine',
      'another TPM',
      () => {
        renameSync(vm('tpm'), at('tpm'));
        return manufactureTpm(vm('tpm'), at('fleet/appliance/maker'));
      },
    ],
  ];

  test.each(sample([otherCommandLine], furtherBoots))(
    'give no PIN to %s, and verify names it',
    async (_, message, tamper) => {
      await dev('stop', 'node-1');
      copyDisk(at('good.raw'), vm('disk.raw'));
      await tamper();
      start(memberOf(requireLayout(at('fleet')), 'node-1'));
      await expect.poll(() => statusOf('node-1'), PATIENT).toHaveProperty('state');
      expect(await statusOf('node-1')).toMatchObject({ state: 'custodians' });
      expect((await command('custodian', 'give', '--node', 'node-1', ...HOSTS)).err).toContain(message);
      expect(await verified('node-1')).toMatch(new RegExp(`^bad: .*${message}`));
    },
  );
});
