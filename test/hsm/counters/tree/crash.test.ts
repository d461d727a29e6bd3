/**
 * A process whose counters are outside of a real SoftHSM is killed, and files are torn, as in
 * counters/crash.test.ts.
 */
import { cpSync, mkdtempSync, rmSync, statSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { CounterStore } from '../../../../src/hsm/counters/counter-store.ts';
import { openPages } from '../../../../src/hsm/counters/pages/open-pages.ts';
import { openDisk } from '../../../../src/hsm/counters/tree/disk.ts';
import { openTree } from '../../../../src/hsm/counters/tree/open-tree.ts';
import { createNodeKeys } from '../../../../src/hsm/provisioning/creation.ts';
import { HoldfastError } from '../../../../src/protocol/base/errors.ts';
import { NEW_COUNTERS } from '../../../../src/protocol/quorum/counters.ts';
import { makeSoftHsm } from '../../pkcs11/softhsm.ts';
import { filesOf, judge, kill, STRIDE, shelfAnew } from '../death.ts';
import { BANK_OPTIONS, PAGES, SLOTS } from '../rounds.ts';

const hsm = makeSoftHsm(['node']);
const outside = mkdtempSync(join(tmpdir(), 'holdfast-counters-'));
const saved = mkdtempSync(join(tmpdir(), 'holdfast-saved-'));
const all = (n: number) => SLOTS.map((slot) => ({ slot, counters: { ...NEW_COUNTERS, voted: n } }));
const steps = Array.from({ length: 100 }, (_, i) => 1 + i * STRIDE);

let opened: CounterStore | undefined;
/** Opens the counters as a new process would. */
function restart(): CounterStore {
  opened?.close();
  opened = undefined;
  const disk = openDisk(outside);
  try {
    opened = openTree(shelfAnew(hsm.config('node')), disk);
    return opened;
  } catch (error) {
    disk.close();
    throw error;
  }
}
const leave = () => {
  opened?.close();
  opened = undefined;
};

/** Keeps token and disk as they are now. @returns puts them back */
function save(): () => void {
  rmSync(saved, { recursive: true });
  cpSync(hsm.tokenFolder(), join(saved, 'token'), { recursive: true });
  cpSync(outside, join(saved, 'outside'), { recursive: true });
  return () => {
    const tokenFolder = hsm.tokenFolder();
    for (const [from, to] of [
      ['token', tokenFolder],
      ['outside', outside],
    ] as const) {
      rmSync(to, { recursive: true });
      cpSync(join(saved, from), to, { recursive: true });
    }
  };
}

beforeAll(() => {
  createNodeKeys({ ...hsm.config('node'), pages: PAGES });
});
afterAll(() => {
  leave();
  hsm.remove();
  for (const folder of [outside, saved]) rmSync(folder, { recursive: true });
});

it('a process that is killed while it moves the counters out of the pages loses none', async () => {
  const pages = openPages(shelfAnew(hsm.config('node')), BANK_OPTIONS);
  for (let n = 1; n <= 6; n += 1) pages.commit(all(n));
  const back = save();
  for (const before of steps) {
    back();
    const death = await kill(hsm, { from: 6, before, rounds: 0, outside });
    expect(judge(restart(), { ...death, sequence: pages.state.sequence })).toBe(6);
    expect(opened?.state.quarantined).toBe(false);
    leave();
    if (death.writes !== undefined) break;
    expect(before).toBeLessThan(40);
  }
  expect(filesOf(hsm)).toHaveLength(7 + 3);
}, 600_000);

it('a process that is killed before any writing call, or at any instruction, loses nothing that it acknowledged', async () => {
  let round = 6;
  const next = async (how: { before?: number; whenMs?: number }) => {
    const death = await kill(hsm, { from: round, rounds: 3, outside, ...how });
    round = judge(restart(), death);
    expect(opened?.state.quarantined).toBe(false);
    leave();
    return death.writes;
  };
  for (const before of steps) if ((await next({ before })) !== undefined) break;
  for (let i = 0; i < 8; i += STRIDE) await next({ whenMs: 3 + 7 * i });
}, 600_000);

it('a torn file in the token loses no commit, and a torn file on the disk puts the node into quarantine', () => {
  const store = restart();
  const start = store.read(SLOTS[0]!).voted;
  for (let n = 1; n <= 5; n += 1) store.commit(all(start + n));
  const back = save();
  leave();
  const outcome = (): string => {
    try {
      const found = restart();
      const [{ quarantined }, { voted }] = [found.state, found.read(SLOTS[0]!)];
      return `${quarantined ? 'quarantined' : 'good'}, ${start + 5 - voted} lost`;
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      return error.message;
    } finally {
      leave();
    }
  };
  const outcomes = new Set<string>();
  for (const name of filesOf(hsm)) {
    for (const keep of STRIDE === 1 ? [0, 0.5, 0.99] : [0.5]) {
      back();
      const file = join(hsm.tokenFolder(), name);
      truncateSync(file, Math.floor(keep * statSync(file).size));
      outcomes.add(outcome());
    }
  }
  expect([...outcomes].sort()).toEqual(['a key is missing in the token', 'good, 0 lost']);
  const log = join(outside, 'counters.sqlite-wal');
  back();
  truncateSync(log, statSync(log).size - 20_000);
  expect(outcome()).toMatch(/^quarantined, [1-5] lost$/);
}, 600_000);
