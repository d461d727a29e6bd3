/** A log in memory whose private key the test has, for a witness to cosign. */
import { generateKeyPairSync, sign } from 'node:crypto';
import { toBase64 } from '../../../src/protocol/base/base64.ts';
import { utf8 } from '../../../src/protocol/base/bytes.ts';
import { checkpointText } from '../../../src/protocol/tlog/checkpoint.ts';
import { leafHash, type Subtree } from '../../../src/protocol/tlog/merkle.ts';
import { consistencyProof, MemoryTree, treeRoot } from '../../../src/protocol/tlog/merkle-tree.ts';
import { formatNote, signNote } from '../../../src/protocol/tlog/note.ts';
import { makeVkey, NOTE_KEY } from '../../../src/protocol/tlog/vkey.ts';
import { formatAddCheckpoint } from '../../../src/transparency/witness/cosigner/add-checkpoint.ts';
import { formatRequest } from '../../../src/transparency/witness/cosigner/request.ts';

/** The body of a request to sign a subtree. @param checkpoint the signed note */
export function formatSignSubtree(
  { start, end, hash }: Subtree,
  proof: readonly Uint8Array[],
  checkpoint: string,
): string {
  return formatRequest([`subtree ${start} ${end}`, toBase64(hash)], proof, checkpoint);
}

export function newLog(origin: string) {
  const { privateKey, publicKey } = generateKeyPairSync('ed25519');
  const raw = Uint8Array.from(publicKey.export({ format: 'der', type: 'spki' }).subarray(-32));
  const vkey = makeVkey(origin, NOTE_KEY, raw);
  const signBytes = async (bytes: Uint8Array) => Uint8Array.from(sign(null, bytes, privateKey));
  /** @param leaves as text. Those of two calls are two histories of one log. */
  const tree = (leaves: readonly string[]) => {
    const made = new MemoryTree();
    for (const leaf of leaves) made.append(leafHash(utf8(leaf)));
    return made;
  };
  const checkpoint = async (leaves: readonly string[], by = { vkey, signBytes }) => {
    const made = tree(leaves);
    const text = checkpointText({ origin, size: made.size, root: await treeRoot(made.size, made.read) });
    return formatNote({ text, signatures: [await signNote(text, by.vkey, by.signBytes)] });
  };
  /** The body of a request to cosign `leaves` after the first `old` of them. */
  const asking = async (leaves: readonly string[], old: number) =>
    formatAddCheckpoint(
      old,
      await consistencyProof(old, leaves.length, tree(leaves).read),
      await checkpoint(leaves),
    );
  return { origin, vkey, signBytes, tree, checkpoint, asking };
}
