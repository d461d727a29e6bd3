/** A ceremony uses the SoftHSM tokens of the folder that it was given. */
import { mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { resolveLocation } from '../../../src/hsm/provisioning/locations.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-locations-'));
afterAll(() => rmSync(folder, { recursive: true }));

const confOf = (softhsm: string) =>
  resolveLocation(folder, 'node-1', { softhsm }).environment['SOFTHSM2_CONF'] ?? '';

test("a SoftHSM folder's tokens are found wherever it is mounted, and the host's configuration file is unchanged", () => {
  const own = confOf('host');
  const before = readFileSync(own, 'utf8');
  let place = 'host';
  for (const next of ['mounted', 'with a space', 'host']) {
    renameSync(join(folder, place), join(folder, next));
    place = next;
    expect(readFileSync(confOf(place), 'utf8')).toContain(`= ${join(folder, place, 'tokens')}`);
  }
  expect([confOf('host'), readFileSync(own, 'utf8')]).toEqual([own, before]);
});
