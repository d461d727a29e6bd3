/**
 * The two files by which a witness or a cosigner joins a deployment (docs/operate/witness.md). Each partner sends
 * the operator an offer with its keys and URL, and all get the same request back. Both files are public.
 */

import { readConfiguration, readJson } from '#platform/system';
import { fail, HoldfastError, utf8 } from '#protocol/base';
import { NOTE_KEY, parseVkey, VKEY_LENGTH_MAX } from '#protocol/notes';
import { standbyWitnessOf } from '#protocol/publishing';
import * as v from '#protocol/schema';
import { hash } from '#protocol/statements';
import type { Root } from '#protocol/trust';
import { ROOT_BYTES_MAX } from '#protocol/trust';

function isVkey(text: string, ofLog: boolean): boolean {
  try {
    return (parseVkey(text).type === NOTE_KEY) === ofLog;
  } catch {
    return false;
  }
}

const vkey = (ofLog: boolean) =>
  v.pipe(
    v.text(VKEY_LENGTH_MAX),
    v.check((text) => isVkey(text, ofLog), `expected the vkey of a ${ofLog ? 'log' : 'witness'}`),
  );

/** An Ed25519 public key in base64url. */
export const rootKey = v.pipe(v.string(), v.regex(/^[A-Za-z0-9_-]{43}$/));

const cosigner = {
  vkey: vkey(false),
  url: v.httpsUrl(255),
  /** The CA of the partner's TLS certificate in PEM, if that is not a public CA. */
  authority: v.optional(v.text(65_536)),
};

export const OFFER = 'holdfast/witness-offer/v1';
const REQUEST = 'holdfast/witness-request/v1';
/**
 * The type of a request that involves a standby. Earlier releases refuse it, because they would otherwise
 * join without doing their part for the standby.
 */
export const STANDBY_REQUEST = 'holdfast/witness-request/v2';

const offer = v.strictObject({
  type: v.literal(OFFER),
  ...cosigner,
  /** Only in the offer of the witness that keeps the log. */
  log: v.optional(v.strictObject({ vkey: vkey(true), operatorUrl: v.httpsUrl(255), rootKey })),
});

const takeoverSchema = v.strictObject({
  /** All roots so far, oldest first. */
  roots: v.list(v.text(ROOT_BYTES_MAX), 1),
  /** The cosigners' statements about the witness's silence. */
  statements: v.list(v.text(4096), 0, 32),
  /** The replaced witness's last checkpoint, and the log's entries. */
  checkpoint: v.string(),
  entries: v.array(v.string()),
});
export type Takeover = v.Output<typeof takeoverSchema>;

const requestFile = v.strictObject({
  type: v.picklist([REQUEST, STANDBY_REQUEST]),
  /** The first or the next root.json, which only the operator has signed so far. */
  root: v.text(ROOT_BYTES_MAX),
  /** SHA-256 of the operator's TLS key, as in `log.operator.clients`. */
  client: v.pipe(v.string(), v.regex(/^[0-9a-f]{64}$/)),
  thirdParties: v.list(v.strictObject(cosigner), 0, 16),
  /** Present if `root` replaces the witness by the standby. */
  takeover: v.optional(takeoverSchema),
});
const request = v.renamed({ thirdParties: 'cosigners' }, requestFile);

export type Offer = v.Output<typeof offer>;
export type Request = v.Output<typeof request>;

export const makeOffer = (fields: Omit<Offer, 'type'>): Offer => ({ type: OFFER, ...fields });

/** @returns the JSON of the file */
export function makeRequest(
  root: Root,
  { client, cosigners, takeover }: Omit<Request, 'type' | 'root'>,
): v.Input<typeof requestFile> {
  return {
    type: takeover || standbyWitnessOf(root) ? STANDBY_REQUEST : REQUEST,
    root: root.text,
    client,
    thirdParties: cosigners,
    ...(takeover && { takeover }),
  };
}

/** Returns the digest that people compare. It stays the same if a mail program changes the line ends. */
export const requestDigest = (read: Request): string => hash(utf8(JSON.stringify(v.encode(request, read))));

function read<T>(schema: v.Schema<T>, file: string, what: string): T {
  const json = readJson(file);
  try {
    return v.decodeJson(schema, json, 'its JSON', 'all');
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    return fail('configuration', `${file} is not ${what}: ${error.message}`, {}, error);
  }
}

/** @throws `configuration` naming the file */
export const readOffer = (file: string): Offer => read(offer, file, 'the offer of "holdfast witness init"');
/** @throws `configuration` naming the file */
export const readRequest = (file: string): Request =>
  read(request, file, 'the request of "holdfast deploy root"');
/** @throws `configuration` naming the file */
export const readTakeover = (file: string): Takeover => readConfiguration(file, takeoverSchema).value;
