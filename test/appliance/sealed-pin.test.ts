/**
 * Tests the TPM's policy: a sealed PIN opens on one host, under one image, once per boot, and never after it was
 * revoked.
 */
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { imagePcrsOf } from '../../src/appliance/image/measure.ts';
import { SealedPin } from '../../src/appliance/seal/sealed-pin.ts';
import { toId } from '../../src/protocol/base/bytes.ts';
import { Secret } from '../../src/protocol/base/secret.ts';
import { type SmallImage, SoftwareHost, smallImage } from './software-host.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-sealed-'));
const [host, other] = [new SoftwareHost(join(folder, 'a'), 0), new SoftwareHost(join(folder, 'b'), 0)];
const [first, second, third] = [1, 2, 3].map((n) => smallImage(join(folder, `${n}`), n)) as [
  SmallImage,
  SmallImage,
  SmallImage,
];
/** The longest PIN that cards can hold. */
const PIN = 'p'.repeat(64);
const held = { pin: new Secret(PIN), sealedFor: toId('7'.repeat(64)) };
const copy = join(folder, 'copy');

const sealed = (on = host, disk = on.disk) => new SealedPin(on.tpm, disk);
const open = (on = host, disk = on.disk) =>
  sealed(on, disk)
    .open()
    .then(
      ({ pin, sealedFor }) => sealedFor === held.sealedFor && pin.reveal() === PIN,
      () => false,
    );
async function opensUnder(image: SmallImage, disk = host.disk, alsoExtended?: number): Promise<boolean> {
  await host.powerOn(image, alsoExtended);
  return open(host, disk);
}
async function sealUnder(image: SmallImage): Promise<void> {
  await host.powerOn(image);
  await sealed().revokeOthers(held);
}
function copyDisk(): void {
  rmSync(copy, { recursive: true, force: true });
  cpSync(host.disk, copy, { recursive: true });
}

beforeAll(async () => {
  for (const one of [host, other]) await one.manufacture(join(folder, 'vendor'));
});
afterAll(async () => {
  for (const one of [host, other]) await one.powerOff();
  rmSync(folder, { recursive: true });
});

it('a sealed PIN opens after any number of power cuts, but only once per boot', async () => {
  await sealUnder(first);
  for (let cuts = 0; cuts < 5; cuts += 1) expect(await opensUnder(first)).toBe(true);
  expect(await open()).toBe(false);
});

it('a sealed PIN cannot be opened later in a boot whose first attempt found no sealed file', async () => {
  await sealUnder(first);
  expect(await opensUnder(first, join(folder, 'nowhere'))).toBe(false);
  expect(await open()).toBe(false);
});

it.each([
  ['other firmware', 0],
  ['a driver that the firmware loaded', 2],
  ['another program before the kernel', 4],
  ['another section', 11],
  ['another command line, or credentials', 12],
  ['an extension of the initrd', 13],
])('the TPM refuses to unseal the PIN after a boot with %s', async (_, pcr) => {
  await host.powerOn(first);
  const blob = await host.tpm.seal(Buffer.from(PIN), host.tpm.pcrs, await host.tpm.readCounter('secrets'));
  await host.powerOn(first, pcr);
  await expect(host.tpm.unseal(blob)).rejects.toThrow(/policy check failed/);
  await host.powerOn(first);
  expect(String(await host.tpm.unseal(blob))).toBe(PIN);
});

it('a sealed PIN does not open in another machine', async () => {
  await sealUnder(first);
  await other.powerOn(first);
  await sealed(other).revokeOthers(undefined);
  expect(await open(other, host.disk)).toBe(false);
});

it('a sealed PIN opens under both images during an upgrade, and afterwards for no older copy of the disk', async () => {
  await sealUnder(first);
  for (const next of [second, third]) await sealed().keep(held, imagePcrsOf(next.kernel));
  copyDisk();
  expect([await opensUnder(first), await opensUnder(second)]).toEqual([true, true]);
  await sealed().revokeOthers(held);
  for (const image of [first, second, third]) expect(await opensUnder(image, copy)).toBe(false);
  expect(await opensUnder(second)).toBe(true);
});

it('a power cut at any step of a revocation keeps the PIN, and the next revocation covers the leftover seals', async () => {
  for (let interruptAt = 0, isInterrupted = true; isInterrupted; interruptAt += 1) {
    await sealUnder(first);
    let changes = 0;
    host.beforeCommand = (name) => {
      if (['create', 'nvincrement'].includes(name)) changes += 1;
      if (changes > interruptAt) throw new Error('power cut');
    };
    isInterrupted = await sealed()
      .revokeOthers(held)
      .then(
        () => false,
        () => true,
      );
    copyDisk();
    expect(await opensUnder(first)).toBe(true);
    await sealed().revokeOthers(held);
    expect(await opensUnder(first, copy)).toBe(false);
  }
});

it.each([
  ['is made again', 'nt=counter|authread|authwrite|no_da'],
  ['is replaced by an ordinary index', 'authread|authwrite|no_da'],
])("a revoked seal stays revoked if the TPM's counter %s", async (_, attributes) => {
  await sealUnder(first);
  copyDisk();
  await sealUnder(second);
  await host.tpm2(['nvundefine', '0x01484600']);
  await host.tpm2(['nvdefine', '0x01484600', '-s', '8', '-a', attributes]);
  if (attributes.includes('counter')) await host.tpm2(['nvincrement', '0x01484600']);
  else await host.tpm2(['nvwrite', '0x01484600', '-i', '-'], Buffer.alloc(8));
  expect(await opensUnder(first, copy)).toBe(false);
});

it.each([
  ['secrets', '0x01484600'],
  ['anchor', '0x01484601'],
] as const)('an ordinary NV index is not accepted as the counter of the %s', async (counter, index) => {
  await host.powerOn(first);
  await host.tpm2(['nvundefine', index]).catch(() => undefined);
  await host.tpm2(['nvdefine', index, '-s', '8', '-a', 'authread|authwrite|no_da']);
  await host.tpm2(['nvwrite', index, '-i', '-'], Buffer.alloc(8, 0x7f));
  expect(await host.tpm.readCounter(counter)).toBeLessThan(1000n);
});
