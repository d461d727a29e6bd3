/** What a device remembers of a history, so that the storage cannot take it back. None of it is secret. */
import { fail } from '#protocol/base';
import * as v from '#protocol/schema';
import { inTurn } from '../front/calls.ts';
import { parseRecord, serialiseRecord, type TextStorage } from '../versioned-json.ts';

export interface Remembered {
  /** The snapshots that it has seen, and that no prune has removed. */
  readonly seen: readonly string[];
  /** The digest of the last record that it wrote, or empty. */
  readonly own: string;
  /** The ids of keys that it takes as replaced. */
  readonly replaced: readonly string[];
  /** Pairs of key ids, `OWN/OTHER`: the other key was in the storage while its own was still current. */
  readonly foreign: readonly string[];
}

const texts = v.array(v.string());
const schema: v.Schema<Remembered> = v.strictObject({
  seen: texts,
  own: v.string(),
  replaced: texts,
  foreign: texts,
});
const NOTHING: Remembered = { seen: [], own: '', replaced: [], foreign: [] };

export const union = (some: readonly string[], more: readonly string[]): string[] => [
  ...new Set([...some, ...more]),
];

export class DeviceState {
  readonly #storage: TextStorage;
  readonly #name: string;

  constructor(storage: TextStorage, name: string) {
    if (!/^[a-z0-9]+$/i.test(name)) fail('malformed', '"stateName" must consist of letters and digits');
    this.#storage = storage;
    this.#name = `holdfast.history.${name}`;
  }

  async read(): Promise<Remembered> {
    const text = await this.#storage.getItem(this.#name);
    return text ? parseRecord(schema, text, `${this.#name} in this device's state`) : NOTHING;
  }

  update(change: (before: Remembered) => Partial<Remembered>): Promise<void> {
    return inTurn(this.#name, async () => {
      const before = await this.read();
      const text = serialiseRecord(schema, { ...before, ...change(before) });
      if (text !== serialiseRecord(schema, before)) await this.#storage.setItem(this.#name, text);
    });
  }
}
