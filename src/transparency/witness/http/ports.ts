/** The interfaces through which the HTTP listeners call the witness. src/transparency/witness implements them. */

import type { Id } from '#protocol/base';
import type { NoteSignature } from '#protocol/notes';
import type { Tile } from '../../tiles/tile.ts';
import type { AdmissionItem } from '../admission/responses.ts';
import type { Refusal } from '../cosigner/add-checkpoint.ts';
import type { SilenceReport } from '../standby/reports.ts';

/** The cosignatures, or a refusal with its reason and its HTTP status from c2sp.org/tlog-witness. */
export type CosignResponse = { readonly lines: readonly NoteSignature[] } | Refusal;

export interface WitnessPort {
  /** Takes the unparsed body of a request. @throws `malformed`, `too-large`, and errors of the token */
  addCheckpoint(body: string): Promise<CosignResponse>;
  /**
   * Takes the unparsed body of a request. @throws `malformed`, `too-large`; `not-found` if it signs no
   * subtrees
   */
  signSubtree(body: string): CosignResponse;
  /** Returns the latest cosigned checkpoint of the log whose origin has this hash. */
  cosignedCheckpoint(originHash: Id): Promise<string | undefined>;
  /** Reports whether that log's witness is silent. @returns undefined unless this cosigner watches that witness */
  silence(originHash: Id, witness: Id): Promise<SilenceReport | undefined>;
  tokenState(): 'up' | 'away' | 'dead';
}

export interface LogPort {
  /** Returns the published checkpoint; undefined before the first one. */
  checkpoint(): Promise<string | undefined>;
  tile(tile: Tile): Promise<Uint8Array | undefined>;
  /** Signs the newest tree for a host's nonce. @throws `not-allowed` unless the change is approved */
  head(nonce: Id, change: Id): Promise<string>;
  /** Signs the newest root for a cosigner's nonce. */
  heartbeat(nonce: Id): Promise<string>;
  /** Returns the admission policy, to be served as JSON. */
  policy(): object;
  root(version: number): string | undefined;
  metrics(): LogMetrics;
}

/** The numbers for metrics. */
export interface LogMetrics {
  readonly entries: number;
  /** Number of leaves of the published checkpoint. */
  readonly published: number;
  /** When each cosigner of the roots cosigned the published checkpoint, in seconds since 1970; 0 if it did not. */
  readonly cosigned: readonly { readonly name: string; readonly seconds: number }[];
  /** The images that the newest entry lists as waiting. */
  readonly waiting: readonly Id[];
  /** Number of refused entries, by the item of the policy that they failed. */
  readonly refused: ReadonlyMap<string, number>;
}

/**
 * The result of a submission: the entry's place in the log, or the first rule of the policy that it failed. `items`
 * has the results of all rules.
 */
export type Submitted =
  | { readonly index: number; readonly checkpoint: string; readonly items: readonly AdmissionItem[] }
  | { readonly failed: AdmissionItem; readonly items: readonly AdmissionItem[] };

export interface SubmitPort {
  /** @param entry the signed entry as received */
  submit(entry: string): Promise<Submitted>;
  /**
   * Adds the operator's cosignature to the published checkpoint.
   * @param note the published checkpoint with that cosignature
   * @returns the checkpoint with all cosignatures
   * @throws `checkpoint-moved`, `not-signed`, `malformed`
   */
  countersign(note: string): Promise<string>;
}
