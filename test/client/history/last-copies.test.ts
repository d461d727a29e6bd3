/**
 * Tests that a backup with unreadable items loses nothing that would be kept without that backup
 * (src/client/history/unmarked/README.md, "Lineage").
 */
import { expect, it } from 'vitest';
import type { Item } from '../../../src/client/history/index.ts';
import { Dice } from './network.ts';
import { interruptibleDevice, killed, pages } from './scenarios.ts';
import { backUpTwiceAndPrune } from './scheduled-backups.ts';
import { digestOf, type Given, noise, photo, photos, restored, Site } from './site.ts';

const SCENARIOS = process.env['HOLDFAST_LONG'] === '1' ? 600 : 12;
const COMMON = photos(10, 100);
const SKIP = { skipUnreadable: true };

const folder = (name: string): Item => ({ name, mayBeFolder: true, data: killed });

/** The ways in which an app can pass an item that it cannot read. */
const UNREADABLE: readonly ((item: Given) => Item)[] = [
  (item) => ({ ...item, data: killed }),
  (item) => ({ ...item, data: killed, fingerprint: killed }),
  ({ name }) => folder(name),
];

/** Builds the items that an app may change each day, from the text that the person wrote. */
const CHANGING: readonly ((text: string) => Given)[] = [
  (text) => pages(`header ${text}`, `leaf ${text}`),
  (text) => ({ name: 'settings', version: '1', fingerprint: () => text, data: noise(text, 100) }),
  (text) => ({ name: 'note', data: noise(`note ${text}`, 100) }),
];

interface Data {
  changing: Given[];
  media: Given[];
}

type Phone = Data & ReturnType<typeof interruptibleDevice>;

const itemsOf = ({ changing, media }: Data): Given[] => [...changing, ...media];

/**
 * Runs one generated scenario.
 * @returns its steps, and the backed-up items that any snapshot still has at the end
 */
async function play(seed: number, hasUnreadableBackups: boolean) {
  const dice = new Dice(seed);
  const pick = <T>(all: readonly T[]): T => all[dice.below(all.length)]!;
  const kinds = CHANGING.filter(() => dice.oneIn(2));
  const changing = (text: string) => kinds.map((kind) => kind(text));
  const site = new Site();
  const recordsArrive = dice.oneIn(2);
  const newPhone = (): Phone => ({
    ...interruptibleDevice(site, recordsArrive),
    changing: changing('first'),
    media: COMMON,
  });
  const phones = [newPhone(), newPhone()];
  const made: (Data & { id: string })[] = [];
  const scenario = [`with ${changing('').map(({ name }) => name)}`];

  async function backUp(phone: Phone): Promise<void> {
    const day = made.length;
    phone.changing = changing(`day ${day}`);
    if (dice.oneIn(2)) phone.media = [...phone.media, photo(20 + day, 100)];
    const { id } = await phone.history.backup(itemsOf(phone));
    made.push({ id, changing: phone.changing, media: phone.media });
    scenario.push(`${phones.indexOf(phone)} backs up ${day}`);
  }

  async function fetch(phone: Phone, isWhole: boolean): Promise<void> {
    const wanted = pick(made);
    const snapshot = await phone.history.open({ id: wanted.id });
    const { name } = pick([...wanted.changing, ...wanted.media.slice(-2)]);
    await (isWhole ? restored(snapshot) : snapshot.read(name));
    if (isWhole) Object.assign(phone, { changing: wanted.changing, media: wanted.media });
    scenario.push(
      `${phones.indexOf(phone)} ${isWhole ? 'restores' : `reads ${name} from`} ${made.indexOf(wanted)}`,
    );
  }

  const mine = phones[0]!;
  await backUp(pick(phones));
  for (let steps = 1 + dice.below(5); steps > 0; steps -= 1)
    await (dice.oneIn(3) ? fetch(pick(phones), true) : backUp(pick(phones)));
  for (let steps = 1 + dice.below(3); steps > 0; steps -= 1) await fetch(mine, !dice.oneIn(3));

  if (dice.oneIn(4)) {
    await pick(phones).history.prune({ keep: 1 });
    scenario.push('prune');
  }

  const way = pick(UNREADABLE);
  const lacksMedia = dice.oneIn(2);
  const given = [
    ...mine.changing.map((item) => (dice.oneIn(5) ? item : way(item))),
    ...(lacksMedia ? [folder('media')] : mine.media),
  ];
  const endings = Array.from({ length: 1 + dice.below(2) }, () =>
    dice.oneIn(3) ? 'interrupted' : 'complete',
  );
  const unreadable = given.filter(({ data }) => data === killed).map(({ name }) => name);
  scenario.push(
    `${unreadable} unreadable in way ${UNREADABLE.indexOf(way)} in backups ${endings} (records arrive: ${recordsArrive})`,
  );
  for (const ending of hasUnreadableBackups ? endings : [])
    await (ending === 'interrupted' ? mine.interruptBackup(given, SKIP) : mine.history.backup(given, SKIP));
  const own = new Set(mine.changing.map(({ data }) => digestOf(data)));
  mine.changing = changing('last');
  await backUpTwiceAndPrune(mine.history, itemsOf(mine));

  const digests = new Set<string>();
  for (const { id } of await site.device().list())
    for (const digest of Object.values(await site.restored(id))) digests.add(digest);
  const kept = made.flatMap(({ changing, media }, day) =>
    [...changing, ...media]
      // Leave out the person's own latest data, which the last snapshot has anyway.
      .filter(({ data }) => digests.has(digestOf(data)) && !own.has(digestOf(data)))
      .map(({ name }) => `${name} of ${day}`),
  );
  return { scenario: scenario.join(', '), kept };
}

it('prune keeps the same data whether or not some backups had unreadable items', {
  timeout: 900_000,
}, async () => {
  const losses: string[] = [];
  for (let seed = 1; seed <= SCENARIOS; seed += 1) {
    const [without, { scenario, kept }] = [await play(seed, false), await play(seed, true)];
    const lost = without.kept.filter((item) => !kept.includes(item));
    if (lost.length > 0) losses.push(`seed ${seed}: ${scenario}: lost ${lost}`);
  }
  expect(losses).toEqual([]);
});
