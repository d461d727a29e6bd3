/**
 * Versioned JSON for the records that the SDK keeps on a device: `{"version":1, ...}`. Later releases read the
 * records of earlier ones, including the unversioned records of release 0.1. An earlier release rejects a later
 * one's record. It must not treat that record as missing, because it may hold an unfinished guess or deposit.
 */

import { decodeJson, decodeText, encodeJson } from '#protocol/api';
import { fail } from '#protocol/base';
import * as v from '#protocol/schema';

const VERSION = 1;
const versioned = v.looseObject({ version: v.exactOptional(v.int(1)) });

export function serialiseRecord<T>(schema: v.Schema<T>, value: T): string {
  return JSON.stringify({ version: VERSION, ...(encodeJson(schema, value) as object) });
}

/**
 * Parses a versioned JSON record.
 * @param what names the record in messages
 * @param unversioned reads a record without a version
 * @throws `malformed`; `unrecognised` if a later release wrote it
 */
export function parseRecord<T>(schema: v.Schema<T>, text: string, what: string, unversioned = schema): T {
  const { version, ...record } = decodeText(versioned, text, what);
  if (version === undefined) return decodeJson(unversioned, record, what);
  if (version > VERSION)
    fail('unrecognised', `${what}: a later release wrote it: update this program`, {
      version,
      known: VERSION,
    });
  return decodeJson(schema, record, what);
}

/** A store of strings, such as React Native's AsyncStorage. Names have letters, digits and dots. */
export interface TextStorage {
  /** Returns the text, or nothing if none was saved. */
  readonly getItem: (name: string) => Promise<string | null | undefined> | string | null | undefined;
  /** Saves the text. It must be durable when the result resolves. */
  readonly setItem: (name: string, text: string) => unknown;
  /** For a key store: lists the names of its items. It finds the keys that release 0.9 saved under another `userId`. */
  readonly names?: () => Promise<readonly string[]>;
  /** For a key store that several processes share: runs the work under an inter-process lock with this name. */
  readonly withLock?: <T>(name: string, work: () => Promise<T>, signal?: AbortSignal) => Promise<T>;
}

/**
 * Creates an in-memory `storage`, for a backend that connects on behalf of one of its users.
 * @returns an empty storage
 * @example
 * const ofUser = await connect({ profile, login: () => login(), storage: memoryTexts() });
 */
export function memoryTexts(): TextStorage {
  const texts = new Map<string, string>();
  return { getItem: (name) => texts.get(name), setItem: (name, text) => texts.set(name, text) };
}
