/**
 * The witness's log, over HTTPS. Reading it needs no login. Entries and cosignatures are submitted over
 * mutual TLS, with the TLS key that the witness's configuration names. publish/check-log.ts verifies what is read.
 */

import { readText } from '#platform/system';
import { fail, fromUtf8 } from '#protocol/base';
import { formatNote, type Note } from '#protocol/notes';
import { type Tile, tilePath } from '#transparency/tiles';
import type { OperatorConfig } from '../config.ts';
import { Web, type WebOptions } from './https.ts';

/** The timeout of a submission. The witness first fetches the entry's evidence, which is 200 MB for an image. */
const SUBMIT_LIMIT_MS = 120_000;

/** Reads the log without authentication. The caller verifies the results. */
export interface LogReader {
  /** Returns the signed checkpoint; undefined if the log is empty and has signed nothing. */
  checkpoint(): Promise<string | undefined>;
  tile(tile: Tile): Promise<Uint8Array>;
}

export interface WitnessPort extends LogReader {
  /** Submits a signed entry. @throws the witness's refusal, which names the violated rule of its policy */
  submit(note: string): Promise<void>;
  /** Submits the checkpoint with only the operator's cosignature. */
  countersign(note: Note): Promise<void>;
}

const NOTE_TYPE = 'text/plain; charset=utf-8';

export function connectWitness(
  { witness: { url, operatorUrl, authorityFile } }: OperatorConfig,
  credentials: NonNullable<WebOptions['credentials']>,
): WitnessPort & { close(): Promise<void> } {
  const authority =
    authorityFile === undefined ? undefined : readText(authorityFile, { key: 'witness.authorityFile' });
  const who = 'the witness';
  const anonymous = new Web({ authority, who });
  const authenticated = new Web({ authority, credentials, limitMs: SUBMIT_LIMIT_MS, who });
  return {
    checkpoint: async () => {
      const bytes = await anonymous.get(`${url}/checkpoint`);
      return bytes && fromUtf8(bytes);
    },
    tile: async (tile: Tile) => {
      const path = tilePath(tile);
      return (
        (await anonymous.get(`${url}/${path}`)) ??
        fail('not-found', 'a tile of the tree is missing from the log', { path })
      );
    },
    submit: async (note) => {
      await authenticated.post(`${operatorUrl}/entries`, NOTE_TYPE, note);
    },
    countersign: async (note) => {
      await authenticated.post(`${operatorUrl}/cosignatures`, NOTE_TYPE, formatNote(note));
    },
    close: async () => {
      await Promise.all([anonymous.close(), authenticated.close()]);
    },
  };
}
