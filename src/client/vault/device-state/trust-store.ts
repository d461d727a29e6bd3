/**
 * Stores what a client remembers about one deployment's fleets between sessions: the latest state that it has seen,
 * so that nobody can roll it back, and the last bundle that verified. Both are saved as one string, so that they
 * always match. They are not secret. Somebody who changes them can make the client refuse keys, or forget what it
 * saw. The client verifies the bundle again whenever it uses it.
 */

import * as v from '#protocol/schema';
import { formatSeen, parseSeen, type Seen } from '#protocol/trust';
import { memoryTexts, parseRecord, serialiseRecord, type TextStorage } from './versioned-json.ts';

/** The latest fleet keys that this device has verified. */
export interface TrustState {
  /** The latest state of the log and of the fleet entry that this device has verified. */
  readonly seen: Seen;
  /** The bundle: one line of JSON. */
  readonly bundle: string;
}

/** A store for the fleet keys that a device has verified. The application provides it. */
export interface TrustStore {
  /**
   * Reads the saved trust state.
   * @returns what was saved last; undefined on the first visit
   * @throws if the store cannot be read or is damaged; it must not return undefined then
   * @example
   * const isFirstVisit = (await trustStore.load()) === undefined;
   */
  load(): Promise<TrustState | undefined>;
  /**
   * Saves durably. Resolves only when the data is on disk, because the client uses the keys after that.
   * @param state what replaces the saved state
   * @throws if the store cannot be written
   * @example
   * await trustStore.save({ seen: trusted.seenAfter, bundle: trusted.bundle.line });
   */
  save(state: TrustState): Promise<void>;
}

const schema = v.strictObject({ seen: v.string(), bundle: v.string() });

/**
 * Serialises the fleet keys that a device has verified, for a store that keeps text.
 * @param state what the client passed to `TrustStore.save`
 * @returns JSON
 */
export function serialiseTrustState({ seen, bundle }: TrustState): string {
  return serialiseRecord(schema, { seen: formatSeen(seen), bundle });
}

/**
 * Parses a trust state that a store kept as text.
 * @param text the output of `serialiseTrustState`, from this release or an earlier one
 * @returns what was saved
 * @throws `malformed`; `unrecognised` if a later release wrote it. Do not treat either as a first visit.
 */
export function parseTrustState(text: string): TrustState {
  const { seen, bundle } = parseRecord(schema, text, 'what is known of the fleets');
  return { seen: parseSeen(seen), bundle };
}

export function trustStoreIn(storage: TextStorage, name: string): TrustStore {
  return {
    load: async () => {
      const text = (await storage.getItem(name)) ?? undefined;
      return text === undefined ? undefined : parseTrustState(text);
    },
    save: async (state) => void (await storage.setItem(name, serialiseTrustState(state))),
  };
}

/**
 * A store in memory, for tests and for pages that need no persistence. Every session is then a first visit, and
 * cannot detect a log that was rolled back.
 * @returns an empty store
 * @example
 * const { entry } = await loadFleetKeys({ profile, stores: { trustStore: memoryTrustStore } });
 */
export function memoryTrustStore(): TrustStore {
  return trustStoreIn(memoryTexts(), 'known');
}
