/**
 * Runs generated scenarios of several phones on which nobody deletes anything
 * (src/client/history/unmarked/README.md, "Unused items"). The invariant: exporting another snapshot never
 * lets a prune remove a message or photo that was backed up.
 */
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { memoryTexts } from '../../../src/client/device-state/versioned-json.ts';
import { runs } from '../../sweep.ts';
import { type Given, noise, photo, restored, Site } from './site.ts';

const PAGE_BYTES = 8192;
const PAGES = 40;

/** A phone's data. Each message or photo is the number of the step that made it. */
interface Data {
  readonly messages: readonly number[];
  readonly photos: readonly number[];
}

/**
 * Builds a database with these messages. As in SQLite, a message changes the header and one page. Some need a
 * new page, and the others fill free room.
 */
function databaseOf(messages: readonly number[]): Given {
  const pages = Array.from({ length: PAGES }, (_, at) => `page ${at}`);
  for (const message of messages) {
    pages[0] += ` ${message}`;
    if (message % 3 === 0) pages.push(`message ${message}`);
    else pages[1 + (message % 4)] += ` ${message}`;
  }
  return { name: 'db', inPlace: true, data: Buffer.concat(pages.map((page) => noise(page, PAGE_BYTES))) };
}

class Household {
  readonly #site = new Site();
  /** The data of each snapshot, by its id. */
  readonly #backedUp = new Map<string, Data>();
  readonly #phones = [0, 1, 2].map(() => {
    const state = memoryTexts();
    return {
      history: this.#site.device({ state }),
      exports: this.#site.device({ state, stateName: 'export' }),
      // All phones got their first data from the same former phone.
      data: { messages: [], photos: [100, 101, 102, 103] } as Data,
      lastId: '',
    };
  });
  exportsAfterOwnPrune = 0;

  async perform({ act, phone: number, snapshot }: Step, stepNumber: number): Promise<void> {
    const phone = this.#phones[number]!;
    const { messages, photos } = phone.data;
    const ids = await this.#ids();
    const id = ids[snapshot % ids.length];
    if (act === 'write') phone.data = { photos, messages: [...messages, stepNumber] };
    else if (act === 'take a photo') phone.data = { messages, photos: [...photos, stepNumber] };
    else if (act === 'back up') {
      const items = [databaseOf(messages), ...photos.map((seed) => photo(seed, 100))];
      phone.lastId = (await phone.history.backup(items)).id;
      this.#backedUp.set(phone.lastId, phone.data);
      await phone.history.prune({ keep: 1, keepRivals: 100 });
    } else if (id === undefined) return;
    else if (act === 'restore') {
      await restored(await phone.history.open({ id }));
      phone.data = this.#backedUp.get(id)!;
    } else if (act === 'export under another name') await restored(await phone.exports.open({ id }));
    else if (phone.lastId !== '') {
      await restored(await phone.history.open({ id }));
      if (!ids.includes(phone.lastId)) this.exportsAfterOwnPrune++;
    }
  }

  async lost(): Promise<number[]> {
    const numbersIn = ({ messages, photos }: Data) => [...messages, ...photos];
    const kept = new Set((await this.#ids()).flatMap((id) => numbersIn(this.#backedUp.get(id)!)));
    return [...this.#backedUp.values()].flatMap(numbersIn).filter((number) => !kept.has(number));
  }

  async #ids(): Promise<string[]> {
    return (await this.#site.device().list()).map(({ id }) => id);
  }
}

const ACTS = ['write', 'take a photo', 'back up', 'restore', 'export', 'export under another name'] as const;
interface Step {
  readonly act: (typeof ACTS)[number];
  readonly phone: number;
  readonly snapshot: number;
}

/**
 * Generates a few steps of one phone. They often begin with a restore or an export, and often end with a
 * scheduled backup.
 */
const turn = fc
  .record({
    phone: fc.constantFrom(0, 0, 1, 1, 2),
    snapshot: fc.constantFrom(0, 0, 0, 1, 2),
    first: fc.constantFrom('restore', 'restore', 'export', 'export', ...ACTS),
    middle: fc.array(fc.constantFrom('write', 'write', ...ACTS), { maxLength: 2 }),
    last: fc.constantFrom('back up', 'back up', 'back up', 'write'),
  })
  .map(({ phone, snapshot, first, middle, last }) =>
    [first, ...middle, last].map((act, at): Step => ({ act, phone, snapshot: snapshot * (at + 1) })),
  );

/** The person moves to a second phone, and the first stays in use. */
const OPENING: Step[] = [
  { act: 'back up', phone: 0, snapshot: 0 },
  { act: 'restore', phone: 1, snapshot: 0 },
  { act: 'write', phone: 1, snapshot: 0 },
  { act: 'back up', phone: 1, snapshot: 0 },
];

it('prune keeps all data that was backed up, whichever snapshots the phones export', {
  timeout: 300_000,
}, async () => {
  let exportsAfterOwnPrune = 0;
  const invariant = fc.asyncProperty(fc.array(turn, { minLength: 2, maxLength: 5 }), async (turns) => {
    const household = new Household();
    for (const [at, step] of [...OPENING, ...turns.flat()].entries()) await household.perform(step, at);
    expect(await household.lost()).toEqual([]);
    exportsAfterOwnPrune += household.exportsAfterOwnPrune;
  });
  await fc.assert(invariant, { seed: 81, numRuns: runs(25, 100) });
  expect(exportsAfterOwnPrune).toBeGreaterThan(runs(5, 20));
});
