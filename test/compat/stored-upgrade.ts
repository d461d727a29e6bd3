/** Moves a stored deployment's folder, `vault`, to a new release, as docs/operate/upgrade.md says. */
import { Machine, pathWithCommand, Room } from '../docs/machines.ts';
import { writeSmallRelease } from './deployed-hosts.ts';
import type { StoredFleet } from './stored-fleet.ts';

export class StoredOperator {
  /** Has the custodians' cards. */
  readonly room = new Room();
  readonly machine: Machine;
  readonly #stored: StoredFleet;

  constructor(stored: StoredFleet) {
    this.#stored = stored;
    for (const [name, card] of Object.entries<string>(stored.readJson('cards.json')))
      this.room.cards.set(name, card);
    const shell = stored.path('shell');
    this.machine = new Machine(shell, stored.path('vault'), pathWithCommand(shell));
    this.machine.prefix = ['env', ...Object.entries(stored.commandEnvironment).map((pair) => pair.join('='))];
  }

  /**
   * Names a new release in the deployment file. Its number sorts before that of 0.9 as a string.
   * @returns the name of its archive
   */
  async nameNextRelease(): Promise<string> {
    const release = await writeSmallRelease(this.#stored.path('vault'), '0.100.0');
    this.#stored.edit(['vault/holdfast.yaml'], (text) =>
      text.replace(/^release: .*/m, `release: ${release}`),
    );
    return release;
  }

  /** Signs the release with the custodians' cards, which also generates the files. */
  async sign(): Promise<void> {
    await this.machine.type('holdfast deploy sign', this.room.person);
  }
}
