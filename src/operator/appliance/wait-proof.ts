/** Collects from the log the proofs that a host needs to accept a change (appliance/custody/gate.ts). */

import type { Approval, WaitProof } from '#appliance/custody';
import { changeIdsIn, headPrefix } from '#protocol/attestation';
import { fail, fromUtf8, type Id, toBase64url } from '#protocol/base';
import { parseNote } from '#protocol/notes';
import * as v from '#protocol/schema';
import { consistencyProof, inclusionProof, leafHash, MemoryTree, parseCheckpoint } from '#protocol/tlog';
import { parseSignedEntry } from '#protocol/trust';
import { leavesOf, tilePath } from '#transparency/tiles';
import { Web } from '../clients/https.ts';

export const logAccess = v.strictObject({
  url: v.httpsUrl(255),
  authority: v.optional(v.string()),
  /** The newest root.json. */
  root: v.string(),
  /** Cosigned checkpoints that the operator has kept. The witness serves only the latest cosignatures. */
  checkpoints: v.array(v.string()),
});
export type LogAccess = v.Output<typeof logAccess>;

/** A host's request for a proof. `size` is the size of the log when the host last saw it. */
export interface Challenge {
  readonly nonce: Id;
  readonly size: number;
}

async function withWitness<T>(
  log: LogAccess,
  use: (get: (path: string) => Promise<Uint8Array>) => Promise<T>,
): Promise<T> {
  await using web = new Web({ authority: log.authority, who: 'the witness' });
  const get = async (path: string): Promise<Uint8Array> =>
    (await web.get(`${log.url}/${path}`)) ?? fail('not-found', `the witness has no /${path}`);
  return await use(get);
}

/**
 * Fetches the witness's approval of a change.
 * @throws `not-allowed` unless a person at the witness has approved it; `unreachable`
 */
export function fetchApproval(log: LogAccess, change: Id, nonce: Id): Promise<Approval> {
  return withWitness(log, async (get) => ({
    root: log.root,
    head: fromUtf8(await get(`head/${change}/${nonce}`)),
  }));
}

/**
 * Builds the proof that a change has waited in the log.
 * @throws `missing` if the newest entry does not list the change; `unreachable`; the witness's refusal
 */
export async function fetchWaitProof(
  log: LogAccess,
  change: Id,
  { nonce, size: seen }: Challenge,
): Promise<WaitProof> {
  return withWitness(log, async (get) => {
    const checkpoints = [...log.checkpoints, fromUtf8(await get('checkpoint'))];
    const { root, head } = await fetchApproval(log, change, nonce);
    const { size } = parseCheckpoint(parseNote(head).text.slice(headPrefix(nonce, change).length));
    if (size < seen) fail('alarm', 'the log is shorter than this host has seen it', { size, seen });
    const leaves: Uint8Array[] = [];
    for await (const leaf of leavesOf(size, (tile) => get(tilePath(tile)))) leaves.push(leaf);
    const first =
      leaves.findLastIndex((leaf) => !changeIdsIn(parseSignedEntry(fromUtf8(leaf)).entry).includes(change)) +
      1;
    if (first === size)
      fail(
        'missing',
        'the newest entry does not list this change as waiting: run "holdfast operator publish"',
        { change },
      );
    const sinceListing = checkpoints.filter((text) => first < sizeOf(text) && sizeOf(text) <= size);
    return { root, head, ...(await merkleProofs(leaves, first, sinceListing, seen)) };
  });
}

const sizeOf = (checkpoint: string): number => parseCheckpoint(parseNote(checkpoint).text).size;

/**
 * Builds the Merkle proofs that show a change's wait in the log.
 * @param first the index of the first entry to prove
 * @param seen the log's size when the host last saw it
 */
export async function merkleProofs(
  leaves: readonly Uint8Array[],
  first: number,
  checkpoints: readonly string[],
  seen: number,
): Promise<Omit<WaitProof, 'root' | 'head'>> {
  const tree = new MemoryTree();
  for (const leaf of leaves) tree.append(leafHash(leaf));
  const from = async (size: number): Promise<string[]> =>
    (await consistencyProof(size, tree.size, tree.read)).map(toBase64url);
  const entries = leaves.slice(first).map(async (leaf, i) => ({
    text: fromUtf8(leaf),
    inclusion: (await inclusionProof(first + i, tree.size, tree.read)).map(toBase64url),
  }));
  return {
    consistency: await from(seen),
    entries: await Promise.all(entries),
    checkpoints: await Promise.all(
      checkpoints.map(async (text) => ({ text, consistency: await from(sizeOf(text)) })),
    ),
  };
}
