/**
 * One publication: a verified bundle and the evidence published with it. The page, VERIFY.txt and the feed
 * are generated from this. `publication.json` holds what cannot be derived from the bundle.
 */

import { id } from '#protocol/api';
import { fail, fromUtf8, type Id, jsonText } from '#protocol/base';
import { type FleetEntry, simulatedNodes } from '#protocol/fleet';
import * as v from '#protocol/schema';
import { type Bundle, type Root, signingFleets } from '#protocol/trust';
import { type Derived, type Files, nodeFolder } from './derived.ts';

export const LIST_FILE = 'SHA256SUMS';
/** The operator's signature of the list. */
export const LIST_NOTE_FILE = 'SHA256SUMS.note';
export const PREVIOUS_FILE = 'PREVIOUS';
export const ABOUT_FILE = 'publication.json';
export const BUNDLE_FILE = 'bundle.json';
export const PAGE_FILE = 'verify.html';

const word = v.pipe(v.text(255), v.minLength(1));
const path = v.pipe(v.string(), v.regex(/^[a-z0-9][a-zA-Z0-9._-]{0,200}(\/[a-zA-Z0-9._-]{1,200}){0,4}$/));

const about = v.strictObject({
  type: v.literal('holdfast/evidence/v1'),
  /** UTC, with seconds. */
  published: v.isoTime(),
  namespace: word,
  sequence: v.int(1),
  entry: id,
  bundle: id,
  /**
   * Whether the entry has simulated tokens. Despite its name, it is also set for a fleet that is not for
   * development, because released verifiers compare it with the entry.
   */
  development: v.boolean(),
  /** The address of the log. */
  log: v.url(255),
  /** The transcripts of ceremonies, with the fleet that each made. */
  transcripts: v.pipe(v.array(v.strictObject({ fleet: id, file: path })), v.maxLength(32)),
  /** The TLS certificates that the nodes showed at that time. */
  certificates: v.pipe(v.array(path), v.maxLength(256)),
  /** The operator's vkey, if its key signed the list of files. */
  signer: v.exactOptional(word),
  /** TLS authorities for the nodes and the log that the system does not know. Only for development fleets. */
  authorities: v.exactOptional(path),
  /** The previous publication, and the digest of its list. */
  previous: v.exactOptional(v.strictObject({ folder: path, list: id })),
});

export type About = Omit<v.Output<typeof about>, 'type'>;

export function formatAbout(value: About): string {
  return jsonText({ type: 'holdfast/evidence/v1', ...value });
}

/** @throws `malformed` */
export function parseAbout(bytes: Uint8Array): About {
  let value: unknown;
  try {
    value = JSON.parse(fromUtf8(bytes));
  } catch {
    return fail('malformed', `${ABOUT_FILE} is not JSON`);
  }
  const { type: _, ...rest } = v.decodeJson(about, value, ABOUT_FILE);
  return rest;
}

/** Everything that the page, VERIFY.txt and the feed are generated from. */
export interface Publication {
  readonly about: About;
  readonly entry: FleetEntry;
  readonly bundle: Bundle;
  readonly root: Root;
  readonly derived: Derived;
  /** The files so far, by path, whose digests the page shows. */
  readonly files: Files;
  /** The changes since the previous publication, one line each (changes.ts). */
  readonly changes: readonly string[];
}

/** Whether a fleet in use has simulated tokens. */
export function hasSimulatedTokens(entry: FleetEntry): boolean {
  return signingFleets(entry).some((fleet) => simulatedNodes(fleet, true).length > 0);
}

export function folderName(published: string, sequence: number): string {
  return `${published.slice(0, 10)}-entry-${sequence}`;
}

export function certificateFile(fleet: Id, node: string): string {
  return `${nodeFolder(fleet, node)}/certificate.pem`;
}
