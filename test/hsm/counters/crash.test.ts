/**
 * A process that uses a real SoftHSM is killed at any moment, and object files are torn as on a host that
 * never syncs.
 */
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { openPages } from '../../../src/hsm/counters/pages/open-pages.ts';
import { createNodeKeys } from '../../../src/hsm/provisioning/creation.ts';
import { HoldfastError } from '../../../src/protocol/base/errors.ts';
import { NEW_COUNTERS } from '../../../src/protocol/quorum/counters.ts';
import { makeSoftHsm } from '../pkcs11/softhsm.ts';
import { type Death, filesOf, judge as judgeBank, kill as killVictim, STRIDE, shelfAnew } from './death.ts';
import { BANK_OPTIONS, PAGES, SLOTS } from './rounds.ts';

const hsm = makeSoftHsm(['node']);
const config = hsm.config('node');

beforeAll(() => {
  createNodeKeys({ ...config, pages: PAGES });
});
afterAll(() => hsm.remove());

const restart = () => openPages(shelfAnew(config), BANK_OPTIONS);
const kill = (how: Parameters<typeof killVictim>[1]) => killVictim(hsm, how);
const judge = (death: Death) => judgeBank(restart(), death);
const objectFiles = () => filesOf(hsm);

describe('a process that is killed', () => {
  it('before any writing call loses nothing that was acknowledged', async () => {
    let round = 0;
    const verified = await kill({ from: round });
    round = judge(verified);
    expect(round).toBe(12);
    const calls = verified.writes ?? 0;
    expect(calls).toBeGreaterThan(30);
    for (let before = 1; before <= calls; before += STRIDE)
      round = judge(await kill({ from: round, before }));
    expect(objectFiles().length).toBeLessThan(7 + BANK_OPTIONS.objectsMax);
  }, 600_000);

  it('at any instruction loses nothing that was acknowledged, and leftover objects do not pile up', async () => {
    let round = restart().read(SLOTS[0]!).voted;
    for (let i = 0; i < 12; i += STRIDE) round = judge(await kill({ from: round, whenMs: 3 + 7 * i }));
    // PKCS#11 does not see a file that was torn while it was written, and the file stays. That happens at
    // most once for each death.
    expect(objectFiles().length).toBeLessThan(7 + BANK_OPTIONS.objectsMax + 12);
  }, 600_000);
});

describe('a torn object file', () => {
  it('loses nothing or is refused with a specific error, and only the last commit of a host that does not sync can be lost', () => {
    const voted = (n: number) => SLOTS.map((slot) => ({ slot, counters: { ...NEW_COUNTERS, voted: n } }));
    const store = restart();
    const start = store.read(SLOTS[0]!).voted;
    for (let n = 1; n <= 4; n += 1) store.commit(voted(start + n));
    while (store.compact());
    // Whatever the kills above left in the journal, these commits give it more than its last object.
    for (const n of [5, 6]) store.commit(voted(start + n));
    const before = new Set(objectFiles());
    store.commit(voted(start + 7));
    const tail = objectFiles().find((name) => !before.has(name));
    const sequence = store.state.sequence;
    const saved = join(hsm.folder, 'saved');
    mkdirSync(saved);
    cpSync(hsm.tokenFolder(), saved, { recursive: true });
    const cuts = STRIDE === 1 ? 4 : 2;
    const outcomes = new Map<string, number>();
    for (const name of readdirSync(saved).filter(
      (file) => file.endsWith('.object') && file !== 'token.object',
    )) {
      const { length } = readFileSync(join(saved, name));
      for (const keep of [0, length - 1, 8, Math.floor(length / 2)].slice(0, cuts)) {
        rmSync(hsm.tokenFolder(), { recursive: true });
        cpSync(saved, join(hsm.folder, 'tokens', 'again'), { recursive: true });
        truncateSync(join(hsm.tokenFolder(), name), Math.min(keep, length));
        let outcome: string;
        try {
          const { foundSequence } = restart().state;
          outcome = name === tail ? 'last commit lost' : 'whole';
          expect(foundSequence === sequence).toBe(name !== tail);
        } catch (error) {
          if (!(error instanceof HoldfastError)) throw error;
          expect(error.code).toBe('token-unsuitable');
          [outcome = ''] = error.message.split('. ');
        }
        outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + 1);
      }
    }
    expect([...outcomes.keys()].sort()).toEqual([
      'a key is missing in the token',
      'last commit lost',
      'the counters in the token are not proven: a page is missing',
      'the counters in the token are not proven: the journal has a gap',
      'the counters in the token are not proven: there is no complete root object',
      'whole',
    ]);
    expect(outcomes.get('last commit lost')).toBe(cuts);
  }, 600_000);
});
