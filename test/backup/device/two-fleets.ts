/**
 * An old fleet that is being retired and a new one, with one namespace and one account service, as people's
 * devices see them. The new fleet's nodes know the old fleet, whose nodes know nothing of the new one.
 */
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DeviceHome } from '../../../src/backup/device/home.ts';
import { readPublishedProfile } from '../../../src/platform/files/profile.ts';
import type { FleetEntry } from '../../../src/protocol/fleet/entry.ts';
import { useCheapKdf } from '../../cheap-kdf.ts';
import { type Config, TestFleet, waitingForAll } from '../../e2e/fleet.ts';

type Json = Record<string, unknown>;

/** @param newer the line of the new fleet's own entry */
export function nextEntry(
  { line, digest }: FleetEntry,
  newer: string,
  state: 'retiring' | 'retired',
): string {
  const [before, added] = [line, newer].map((text) => JSON.parse(text) as Json & { fleets: Json[] });
  const fleets = [
    { ...added!.fleets[0], state: 'active' },
    { ...before!.fleets[0], state },
  ];
  return JSON.stringify({ ...before!, sequence: 2, previous: digest, fleets });
}

/** A new fleet, which has its accounts from the old one, and asks the old one who owns them. */
export function newerThan(old: TestFleet, change = (config: Config) => config): Promise<TestFleet> {
  const { tenants } = old.config('node-1') as { tenants: readonly Json[] };
  const entryFile = join(old.folder, 'nodes-entry.json');
  return TestFleet.up(3, (name, config, folder) => {
    if (name === 'accounts') return config;
    writeFileSync(
      entryFile,
      nextEntry(old.entry, readFileSync(join(folder, 'fleet-entry.json'), 'utf8'), 'retiring'),
    );
    return { ...change(config), tenants, entryFile };
  });
}

export class TwoFleets {
  readonly old: TestFleet;
  readonly new: TestFleet;
  /** Profiles with the old fleet alone, with both while the old one is being retired, and from after that. */
  readonly profiles: { readonly before: string; readonly both: string; readonly after: string };

  private constructor(old: TestFleet, newer: TestFleet) {
    this.old = old;
    this.new = newer;
    const authorities = [old, newer].map(({ profile }) => readFileSync(profile.caFile, 'utf8'));
    writeFileSync(this.path('both.pem'), authorities.join('\n'));
    this.profiles = {
      before: this.path('profile.json'),
      both: this.#publish('both', 'retiring'),
      after: this.#publish('after', 'retired'),
    };
  }

  static async up(): Promise<TwoFleets> {
    useCheapKdf();
    const old = await TestFleet.up(3, (name, config) =>
      name === 'accounts' ? config : waitingForAll(config),
    );
    try {
      return new TwoFleets(old, await newerThan(old, waitingForAll));
    } catch (error) {
      await old.down();
      throw error;
    }
  }

  async down(): Promise<void> {
    await Promise.all([this.old.down(), this.new.down()]);
  }

  path(...parts: readonly string[]): string {
    return join(this.old.folder, ...parts);
  }

  /** A device of this person, set up with one of the profiles. */
  async home(user: string, name: string, profile: string): Promise<DeviceHome> {
    const home = new DeviceHome(this.path('homes', `${user}-${name}`));
    await home.setUp(await readPublishedProfile(profile), user);
    return home;
  }

  /** From now on the old fleet is being retired. */
  publishToPage(): void {
    copyFileSync(this.profiles.both, this.profiles.before);
  }

  /** The operator's next entry: registrations go to the new fleet, and the old one is in this state. */
  #publish(name: string, state: 'retiring' | 'retired'): string {
    mkdirSync(this.path(name));
    writeFileSync(this.path(name, 'entry.json'), nextEntry(this.old.entry, this.new.entry.line, state));
    const profile = JSON.parse(readFileSync(this.path('profile.json'), 'utf8')) as Json;
    const changed = { ...profile, entryFile: this.path(name, 'entry.json'), caFile: this.path('both.pem') };
    writeFileSync(this.path(name, 'profile.json'), JSON.stringify(changed));
    return this.path(name, 'profile.json');
  }
}
