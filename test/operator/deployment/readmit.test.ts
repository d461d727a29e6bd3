/** `holdfast deploy readmit` in a pinned fleet, which it reaches over TLS. The tests build on each other. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { parseEntry } from '../../../src/protocol/fleet/entry.ts';
import { PATIENT, ProcessFleet } from '../../docs/process-fleet.ts';
import { startProvider, WITH_DPOP } from '../../e2e/web/provider.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-readmit-'));
const fleet = new ProcessFleet(join(folder, 'vault'), [1, 2, 3]);
const provider = await startProvider(WITH_DPOP);

const READMIT = 'holdfast deploy readmit --without node-3';
const SURVIVORS = ['node-1', 'node-2'];
const readmission = () =>
  parseEntry(fleet.read('hosts/node-1/etc/fleet-entry.json').trim()).fleets[0]!.readmitted?.entry;

afterAll(async () => {
  await fleet.stop();
  provider.close();
  rmSync(folder, { recursive: true, force: true });
});

describe('a readmission of a pinned fleet', { timeout: 300_000 }, () => {
  test('says what it costs, and is refused while the fleet serves', async () => {
    await fleet.describe(provider.issuer);
    await fleet.type('holdfast deploy ceremony', fleet.room.person);
    await fleet.install();
    await fleet.untilReady();
    await fleet.stop(['node-3']);
    expect(await fleet.try(READMIT)).toEqual({
      code: 1,
      screen: expect.stringMatching(/^A readmission leaves every passcode.*needs no readmission/s),
    });
    expect(readmission()).toBeUndefined();
  });

  test('brings the survivors back, and doctor shows it', async () => {
    await fleet.type('cp -r . ../before-readmission');
    await fleet.stop(['node-2']);
    await fleet.install(undefined, ['node-2']);
    await expect.poll(() => fleet.try(READMIT), PATIENT).toMatchObject({ code: 0 });
    await fleet.stop(SURVIVORS);
    await fleet.install(undefined, SURVIVORS);
    await fleet.untilReady(SURVIVORS);
    expect((await fleet.try('holdfast doctor')).screen).toMatch(
      /warning +readmission +the readmission 2 of node-., node-. is active.*deploy readmit --end/s,
    );
  });

  test('is not repeated from an older copy of the deployment folder that has no record of it', async () => {
    const { screen } = await fleet.try(`(cd ../before-readmission && ${READMIT} --force)`);
    expect(screen).toMatch(/readmission 2, which this folder does not know.*--again 2/);
  });

  test('can be repeated only with --again and its number, and each number works only once', async () => {
    expect((await fleet.try(`${READMIT} --force`)).screen).toContain('pass --again 2');
    await fleet.type(`${READMIT} --force --again 2`);
    expect((await fleet.try(`${READMIT} --force --again 2`)).screen).toContain('pass --again 3');
    expect(readmission()).toBe(3);
    await fleet.type('holdfast deploy readmit --end');
    expect(readmission()).toBeUndefined();
  });

  test('the publishing commands say that a fleet without a log has nothing to publish', async () => {
    expect(await fleet.type('holdfast deploy sign --publish')).toContain('nothing to publish');
    expect((await fleet.try('holdfast operator publish')).screen).toContain('nothing to publish');
  });
});
