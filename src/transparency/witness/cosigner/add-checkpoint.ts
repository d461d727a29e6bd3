/**
 * `POST /add-checkpoint` of c2sp.org/tlog-witness: parses the body, and decides whether to cosign. Pure:
 * cosigner.ts knows what was cosigned before, and acts on the decision. Other logs and this witness's own log
 * use it, and log/cosigners.ts sends such requests to cosigners.
 *
 *   old <size of the tree that this witness cosigned last, decimal>
 *   <base64 of one hash>            a consistency proof (RFC 6962, section 2.1.2), at most 63 lines
 *                                   an empty line
 *   <checkpoint>
 */
import { equalBytes, fail, idToBytes } from '#protocol/base';
import { isSignedBy, type Vkey } from '#protocol/notes';
import { hash } from '#protocol/statements';
import { parseDecimal, type TreeHead, verifyConsistency } from '#protocol/tlog';
import { formatRequest, parseRequest, signatureProblem, type WitnessRequest } from './request.ts';

export interface AddCheckpoint extends WitnessRequest {
  readonly old: number;
}

/** @throws `malformed`, `too-large` */
export function parseAddCheckpoint(body: string): AddCheckpoint {
  const {
    head: [first = ''],
    ...request
  } = parseRequest(body, 1);
  if (!first.startsWith('old ')) return fail('malformed', 'expected the line: old <size>');
  return { old: parseDecimal(first.slice('old '.length), 'old size'), ...request };
}

/** @param checkpoint the signed note */
export function formatAddCheckpoint(old: number, proof: readonly Uint8Array[], checkpoint: string): string {
  return formatRequest([`old ${old}`], proof, checkpoint);
}

/** A log that this witness cosigns. */
export interface WitnessedLog {
  readonly origin: string;
  /**
   * The log's keys. There are several while the log replaces its key: any of them may sign, and all share one tree.
   */
  readonly vkeys: readonly Vkey[];
}

/**
 * The reason for not cosigning, with the HTTP status from the specification. 409 also returns the size that was
 * cosigned last.
 */
export type Refusal =
  | { readonly status: 400 | 403 | 404 | 422; readonly why: string }
  | { readonly status: 409; readonly why: string; readonly size: number };

/** RFC 6962, section 2.1: the hash of the empty string. */
const EMPTY_ROOT = idToBytes(hash(new Uint8Array()));

/** The tree that counts as cosigned last if the witness never cosigned the log. */
export const EMPTY_TREE: TreeHead = { size: 0, root: EMPTY_ROOT };

/** @returns undefined if the checkpoint may be cosigned */
export function refusalOf(
  { old, proof, note, checkpoint }: AddCheckpoint,
  log: WitnessedLog | undefined,
  latest: TreeHead,
): Refusal | undefined {
  if (log === undefined || checkpoint.origin !== log.origin)
    return { status: 404, why: 'this log is not cosigned here' };
  const unsigned = signatureProblem(
    () => log.vkeys.some((vkey) => isSignedBy(note, vkey)),
    'the key that is known for this log',
  );
  if (unsigned !== undefined) return { status: 403, why: unsigned };
  const { size, root } = checkpoint;
  if (old > size) return { status: 400, why: 'the old size is larger than that of the checkpoint' };
  if (old !== latest.size) return { status: 409, why: 'another tree was cosigned last', size: latest.size };
  if (size === 0 && !equalBytes(root, EMPTY_ROOT))
    return { status: 422, why: 'the root hash of the empty tree is wrong' };
  const from = { oldSize: latest.size, oldRoot: latest.root };
  if (!verifyConsistency({ ...from, size, root, proof }))
    return { status: 422, why: 'the proof does not show that this tree extends the last cosigned tree' };
  return undefined;
}
