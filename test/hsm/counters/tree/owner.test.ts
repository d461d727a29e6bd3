/** Who may count: one process at a time, on one host by the disk, and on two hosts by the token. */

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { openDisk } from '../../../../src/hsm/counters/tree/disk.ts';
import { failure } from '../../../refusal.ts';
import { slot, voted } from '../small.ts';
import { TreeSite } from './site.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-tree-'));
afterAll(() => rmSync(folder, { recursive: true }));

it("a second process cannot open the counters' folder until the first one has closed it", () => {
  const first = openDisk(join(folder, 'counters'));
  expect(failure(() => openDisk(join(folder, 'counters')))).toMatchObject({ code: 'configuration' });
  first.close();
  openDisk(join(folder, 'counters')).close();
});

it('a damaged counters file is refused, and the error says how to recover', () => {
  mkdirSync(join(folder, 'damaged'));
  writeFileSync(join(folder, 'damaged', 'counters.sqlite'), 'no database '.repeat(1000));
  expect(failure(() => openDisk(join(folder, 'damaged')))).toMatchObject({
    code: 'configuration',
    message: expect.stringContaining('heal'),
  });
});

it('when a second host takes over the token, the first one stops at its next write', () => {
  const site = new TreeSite();
  const first = site.open();
  first.commit([{ slot: slot(1), counters: voted(1) }]);
  const standby = new TreeSite(site.storage).open({ heal: true });
  expect(standby.state.quarantined).toBe(true);
  standby.commit([{ slot: slot(2), counters: voted(3) }]);
  expect(failure(() => first.commit([{ slot: slot(2), counters: voted(1) }]))).toMatchObject({
    code: 'alarm',
  });
  expect(failure(() => first.read(slot(1)))).toMatchObject({ code: 'token-unavailable' });
  const back = site.open();
  expect(back.state.quarantined).toBe(true);
  // The write that failed is on this disk. A commit that fails may count or not.
  expect([back.read(slot(1)), back.read(slot(2))]).toEqual([voted(1), voted(1)]);
});
