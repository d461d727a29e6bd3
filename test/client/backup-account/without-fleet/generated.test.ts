/** Runs random scenarios on three phones: without a fleet, and with one that each phone may get midway. */
import { expect, test } from 'vitest';
import { parseKey } from '../../../../src/client/account/actions/typed-key.ts';
import { generateKey } from '../../../../src/client/index.ts';
import { IS_DEEP, SEEDS } from '../../../account/seeds.ts';
import { agreeing, PASSCODE, Phone, World } from './world.ts';

/** Returns a function that picks from a list, the same way for the same seed. */
function pickerFor(seed: number) {
  let state = seed;
  return <T>(choices: readonly T[]): T => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return choices[(state >>> 8) % choices.length] as T;
  };
}

class Scenario {
  readonly world = new World();
  readonly phones = [1, 2, 3].map(() => new Phone(this.world));
  readonly papers: string[] = [];
  readonly log: string[] = [];
  /** For each phone: the keys that the person has given it, those that it has had, and those that it must not use. */
  readonly known = new Map(
    this.phones.map((phone) => [
      phone,
      { given: new Set<string>(), had: new Set<string>(), lost: new Set<string>() },
    ]),
  );
  readonly #pick: ReturnType<typeof pickerFor>;

  constructor(seed: number) {
    this.#pick = pickerFor(seed);
  }

  #give(phone: Phone, paper = phone.account.newPrintedKey()): string {
    if (!this.papers.includes(paper)) this.papers.push(paper);
    this.known.get(phone)?.given.add(parseKey(paper));
    return paper;
  }

  #stepsOf(phone: Phone, addsFleet: boolean): Record<string, () => unknown> {
    const { account } = phone;
    const { world } = this;
    return {
      'turn on': () => account.turnOn({ printedKey: this.#give(phone) }),
      'type a paper': () => account.unlock({ key: this.#give(phone, this.#pick(this.papers)) }),
      'type the latest paper': () => account.unlock({ key: this.#give(phone, this.papers.at(-1)) }),
      'report a loss': async () => {
        const { key } = await account.prepareBackup();
        const result = await account.reportLostDevice({ printedKey: this.#give(phone) });
        if (key !== undefined) this.known.get(phone)?.lost.add(key);
        return result;
      },
      'start over': () => this.#startOver(phone),
      'turn off': () => agreeing((options) => account.turnOff(options)),
      'a kill': () => {
        const action = this.#pick([
          () => account.turnOn({ printedKey: this.#give(phone) }),
          () => account.unlock({ key: this.#give(phone, this.papers.at(-1)) }),
          () => account.reportLostDevice({ printedKey: this.#give(phone) }),
          () => this.#startOver(phone),
          () => agreeing((options) => account.turnOff(options)),
        ]);
        return phone.killAfter(this.#pick([...Array(40).keys()]), action);
      },
      'the storage hides': () => {
        const part = this.#pick(['.key.', '.replaced.', '.fleet.', 'keys/']);
        world.hides = (name) => name.includes(part);
      },
      'the storage fails': () => {
        const part = this.#pick(['.key.', '.replaced.', '.off.', 'keys/']);
        world.fails = (_, name) => name.includes(part);
      },
      'the storage is honest': () => this.#repair(),
      'the storage is emptied': () => world.objects.clear(),
      'a thief starts over': () =>
        world.thief.putRecord(generateKey(), 'key', { earlier: [], abandoned: [] }),
      'the holder types an own key': async () => {
        const own = generateKey();
        await world.thief.putRecord(own, 'key', { earlier: [], abandoned: [] });
        if (!account.state.canBackUp) return;
        phone.restart();
        phone.isWithOwner = false;
        await phone.account.unlock({ key: own });
        phone.isWithOwner = true;
      },
      ...(addsFleet && {
        'add the fleet': () => phone.restart(true),
        deposit: () => {
          phone.restart(true);
          return phone.account.changePasscode(PASSCODE);
        },
      }),
    };
  }

  async #startOver(phone: Phone): Promise<unknown> {
    const { account } = phone;
    await account.requestReset();
    const printedKey = this.#give(phone);
    return agreeing((options) => account.finishReset({ printedKey }, options));
  }

  #repair(): void {
    this.world.hides = () => false;
    this.world.fails = () => false;
  }

  async #check(phone: Phone): Promise<void> {
    const { given, had, lost } = this.known.get(phone) ?? expect.unreachable();
    await phone.shows();
    const keys = await phone.account.keysForRestore();
    expect(keys, 'no key is lost').toEqual(expect.arrayContaining([...had]));
    for (const key of keys) had.add(key);
    const { key } = await phone.account.prepareBackup({ skipRefresh: true });
    if (key === undefined) return;
    expect(given.has(key), 'the person gave the key').toBe(true);
    expect(lost.has(key), 'the key was not reported lost').toBe(false);
  }

  async play(steps: number, addsFleet: boolean): Promise<void> {
    const [first, second] = this.phones as [Phone, Phone];
    const printedKey = this.#give(first);
    await first.account.turnOn({ printedKey });
    await second.account.unlock({ key: this.#give(second, printedKey) });
    for (let step = 0; step < steps; step += 1) {
      const phone = this.#pick(this.phones);
      if (addsFleet && step === steps / 2) phone.restart(true);
      const all = Object.entries(this.#stepsOf(phone, addsFleet && step >= steps / 2));
      const [name, run] = addsFleet && step === steps / 2 ? (all.at(-1) as (typeof all)[0]) : this.#pick(all);
      this.log.push(`${this.phones.indexOf(phone)}: ${name}: ${JSON.stringify(await run())}`);
      for (const other of this.phones) await this.#check(other);
    }
    this.#repair();
    for (const phone of this.phones) await this.#leadToOn(phone);
  }

  /** Follows the offered actions, for a person who may have to start over. */
  async #leadToOn(phone: Phone): Promise<void> {
    const { account } = phone;
    for (let tries = 0; tries < 4 && !(await account.refresh()).canBackUp; tries += 1) {
      const { screen, source, actions } = account.state;
      if (screen === 'off') await account.turnOn({ printedKey: this.#give(phone) });
      else if (source === 'fleet' && screen === 'on') await account.reportLostDevice('55190273');
      else if (source === 'fleet') await account.unlock({ passcode: tries === 0 ? PASSCODE : '55190273' });
      else if (actions.includes('requestReset') || actions.includes('finishReset'))
        await this.#startOver(phone);
      else await account.reportLostDevice({ printedKey: this.#give(phone) });
    }
    expect((await account.refresh()).canBackUp, JSON.stringify(account.state)).toBe(true);
  }
}

const MODES = [
  { mode: 'without a fleet', scenarios: IS_DEEP ? 100 : 12 },
  { mode: 'with a fleet added midway', scenarios: IS_DEEP ? 25 : 3 },
];

test.for(MODES.flatMap((mode) => SEEDS.map((seed) => ({ ...mode, seed }))))(
  '$mode, a phone keeps its keys, uses only those that the person gave it, and gets back to "on" (seed $seed)',
  { timeout: 1_800_000 },
  async ({ mode, scenarios, seed }) => {
    for (let index = 0; index < scenarios; index += 1) {
      const scenario = new Scenario(1000 * seed + index);
      await scenario.play(10, mode !== 'without a fleet').catch((error: Error) => {
        throw new Error(`scenario ${index}:\n${scenario.log.join('\n')}\n${error.message}`, { cause: error });
      });
    }
  },
);
