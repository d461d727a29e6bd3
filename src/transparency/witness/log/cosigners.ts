/**
 * Asks cosigners, which are witnesses of other organisations, to cosign a checkpoint
 * (c2sp.org/tlog-witness). It is the client side of cosigner/add-checkpoint.ts. If one does not answer, only its
 * cosignature is missing. Clients say how many they require. A mirror cosigns only after it has stored the
 * entries too (c2sp.org/tlog-mirror).
 */
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { HttpClient } from '#platform/http';
import type { Diagnostics } from '#platform/server';
import { fromUtf8, HoldfastError } from '#protocol/base';
import {
  formatNote,
  type NoteSignature,
  parseNote,
  parseSignatureLine,
  signaturesOf,
  type Vkey,
} from '#protocol/notes';
import {
  consistencyProof,
  cosignatureTime,
  type HashReader,
  parseCheckpoint,
  parseDecimal,
} from '#protocol/tlog';
import { formatAddEntries, type MirrorInfo, nextPackage, parseMirrorInfo } from '../../tiles/mirror.ts';
import { formatAddCheckpoint } from '../cosigner/add-checkpoint.ts';

export interface RemoteCosigner {
  /** The cosigner's key: Ed25519 (signed-note type 0x04) or ML-DSA-44 (type 0x06). */
  readonly vkey: Vkey;
  /** The cosigner's base URL, which c2sp.org/tlog-witness calls the submission prefix. */
  readonly url: string;
  /** A CA certificate for TLS, if the system's CAs do not suffice. */
  readonly authority: string | undefined;
  readonly mirror?: boolean | undefined;
}

export interface Tree {
  /** The text of the checkpoint, and the signed note, in which the log's signature comes first. */
  readonly text: string;
  readonly checkpoint: string;
  readonly size: number;
  readonly read: HashReader;
  readonly leaves: readonly Uint8Array[];
}

/** A cosigner, and the size of the tree that it accepted last, as far as this process knows. */
interface Connection {
  readonly cosigner: RemoteCosigner;
  readonly client: HttpClient;
  size: number;
}

interface WitnessResponse {
  readonly status: number;
  readonly text: string;
  /** The size of the tree that the cosigner has, if it answered with that instead of a cosignature. */
  readonly size?: number;
}

const ANSWER_BYTES_MAX = 64 * 1024;
const HEADERS = {
  'add-checkpoint': { 'content-type': 'text/plain; charset=utf-8' },
  'add-entries': { 'content-type': 'application/octet-stream', 'content-encoding': 'gzip' },
} as const;

export class RemoteCosigners {
  readonly #connections: readonly Connection[];
  readonly #limitMs: number;
  readonly #logger: Diagnostics;

  constructor(cosigners: readonly RemoteCosigner[], limitMs: number, logger: Diagnostics) {
    this.#limitMs = limitMs;
    this.#logger = logger;
    this.#connections = cosigners.map((cosigner) => {
      const client = new HttpClient({ tls: { ca: cosigner.authority }, bytesMax: ANSWER_BYTES_MAX });
      return { cosigner, client, size: 0 };
    });
  }

  /** Returns the verified cosignatures of those that answered. Never throws. */
  async cosign(tree: Tree): Promise<NoteSignature[]> {
    const lines = await Promise.all(
      this.#connections.map((connection) => this.#requestCosignature(connection, tree)),
    );
    return lines.filter((line) => line !== undefined);
  }

  async close(): Promise<void> {
    await Promise.all(this.#connections.map(({ client }) => client.close()));
  }

  async #requestCosignature(connection: Connection, tree: Tree): Promise<NoteSignature | undefined> {
    const { name } = connection.cosigner.vkey;
    // Use one time limit for all requests to this cosigner, because the log admits no entry meanwhile.
    const limit = new AbortController();
    const late = new Error(`no cosignature within ${this.#limitMs} ms`);
    using _timer = setTimeout(() => limit.abort(late), this.#limitMs);
    try {
      const { status, text, size = 0 } = await submit(connection, tree, limit.signal);
      if (status === 200) return cosignatureOf(text, tree.text, connection.cosigner.vkey);
      if (size > tree.size) {
        // Either the cosigner lies, or this log was rolled back.
        this.#logger.error(
          { thirdParty: name, cosigned: size, size: tree.size },
          'a cosigner signed a larger tree of this log',
        );
      } else {
        this.#logger.warn({ thirdParty: name, status, said: text.slice(0, 200) }, 'a cosigner did not sign');
      }
    } catch (error) {
      const { code, message } = error as { code?: string; message?: string };
      const why = error instanceof HoldfastError ? message : (code ?? message);
      this.#logger.warn({ thirdParty: name, why }, 'a cosigner did not sign');
    }
    return undefined;
  }
}

/** @returns the last answer, which has the cosignature if all went well */
async function submit(connection: Connection, tree: Tree, signal: AbortSignal): Promise<WitnessResponse> {
  let answer = await addCheckpoint(connection, tree, signal);
  if (answer.size !== undefined && answer.size <= tree.size) {
    connection.size = answer.size;
    answer = await addCheckpoint(connection, tree, signal);
  }
  if (answer.status !== 200) return answer;
  connection.size = tree.size;
  return connection.cosigner.mirror ? await addEntries(connection, tree, signal) : answer;
}

/**
 * Sends the checkpoint to a cosigner, with only the log's signature. Some cosigners accept only 10 KiB, and
 * one ML-DSA-44 cosignature takes more than 3 KiB.
 */
async function addCheckpoint(
  connection: Connection,
  { text, checkpoint, size, read }: Tree,
  signal: AbortSignal,
): Promise<WitnessResponse> {
  const signed = formatNote({ text, signatures: parseNote(checkpoint).signatures.slice(0, 1) });
  const body = formatAddCheckpoint(
    connection.size,
    await consistencyProof(connection.size, size, read),
    signed,
  );
  const answer = await post(connection, 'add-checkpoint', body, signal);
  if (answer.status !== 409) return answer;
  return {
    ...answer,
    size: parseDecimal(answer.text.replace(/\n$/, ''), 'the size that a cosigner answers with'),
  };
}

/**
 * Uploads the entries that a mirror lacks. The first request has none, so that the mirror says where to
 * start. If the time runs out, the mirror keeps the complete packages.
 */
async function addEntries(
  connection: Connection,
  { text, size, leaves, read }: Tree,
  signal: AbortSignal,
): Promise<WitnessResponse> {
  const { origin } = parseCheckpoint(text);
  let info: MirrorInfo = { size, next: size, ticket: new Uint8Array() };
  for (let nextMin = 0; ; nextMin = Math.max(info.next + 1, nextPackage(info).end)) {
    const body = await promisify(gzip)(await formatAddEntries(origin, info, leaves, read));
    const answer = await post(connection, 'add-entries', body, signal);
    if (answer.status !== 202 && answer.status !== 409) return answer;
    info = parseMirrorInfo(answer.text);
    // Stop unless the mirror makes progress. (Attack: a mirror asks for the same entries again and again,
    // while the log admits nothing.)
    if (info.size !== size || info.next > size || info.next < nextMin) return { ...answer, size: info.size };
  }
}

async function post(
  { cosigner, client }: Connection,
  call: keyof typeof HEADERS,
  body: string | Uint8Array,
  signal: AbortSignal,
): Promise<WitnessResponse> {
  const url = `${cosigner.url.replace(/\/$/, '')}/${call}`;
  const answer = await client.read(url, { method: 'POST', headers: HEADERS[call], body, signal });
  return { status: answer.status, text: fromUtf8(answer.body) };
}

/** Extracts and verifies this key's cosignature, ignoring lines of other keys. @throws `malformed`, `not-signed` */
function cosignatureOf(answer: string, text: string, vkey: Vkey): NoteSignature {
  const signatures = answer.split('\n').slice(0, -1).map(parseSignatureLine);
  const [line] = signaturesOf({ signatures }, vkey);
  if (line === undefined || cosignatureTime({ text, signatures: [line] }, vkey) === undefined)
    throw new HoldfastError('not-signed', 'the answer has no cosignature by the configured key');
  return line;
}
