/**
 * Signed entries, which are the leaves of the log. A signed entry is a note whose text is the fleet entry's
 * line with a line feed (docs/spec/transparency.md, "Signed entry"). Entry-signing keys sign the text. Each node
 * signs a statement `node/fleet-entry` with the entry's digest, and its signature line has the name `<node
 * name>.<fleet id>`. For an absent node the note has its signature under an earlier entry, whose digest this entry
 * gives. The statement also names the fleet, whose id is the hash of all its keys, so it counts only for these
 * keys. A replaced node has two lines: the last one of its first token, and that of its successor.
 *
 *   key id of a node = SHA-256( name | 0x0A | 0xff | "holdfast/v1/node/fleet-entry" | 33 identity key )[:4]
 *
 * The operator makes entries here, and the witness and every client read them here. The log holds the exact
 * text, which is never serialised again.
 */
import { concatBytes, type Id, NO_ID, utf8 } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import { type EntryFleet, type EntryNode, type FleetEntry, parseEntry } from '../fleet/entry.ts';
import { type FleetNode, nodeOf } from '../fleet/fleet.ts';
import { destroyedStatement, isAbsent, replacementsOf, successionOf, tokensOf } from '../fleet/tokens.ts';
import { followChain } from '../statements/chain.ts';
import { encodeMessage } from '../statements/message.ts';
import type { Verify } from '../statements/signed.ts';
import { LEAF_BYTES_MAX } from '../tlog/merkle.ts';
import {
  formatNote,
  isSignedBy,
  type Note,
  type NoteSignature,
  parseNote,
  signaturesOf,
} from '../tlog/note.ts';
import { noteKeyId, type Vkey } from '../tlog/vkey.ts';

export interface SignedEntry {
  readonly entry: FleetEntry;
  readonly note: Note;
  /** The whole note as shipped, and its bytes, which are the leaf of the log. */
  readonly text: string;
  readonly leaf: Uint8Array;
}

const NODE_TYPE = concatBytes(Uint8Array.of(0xff), utf8('holdfast/v1/node/fleet-entry'));

/** Parses a signed entry without verifying signatures. @throws `malformed`, `too-large` */
export function parseSignedEntry(text: string): SignedEntry {
  const leaf = utf8(text);
  if (leaf.length > LEAF_BYTES_MAX)
    fail('too-large', `a signed entry has at most ${LEAF_BYTES_MAX} bytes`, { got: leaf.length });
  const note = parseNote(text);
  const entry = parseEntry(note.text);
  if (note.text !== entryText(entry)) fail('malformed', 'the text of a signed entry is one line');
  return { entry, note, text, leaf };
}

/** The text that entry-signing keys sign. */
export function entryText({ line }: FleetEntry): string {
  return `${line}\n`;
}

/** The bytes that a node signs with its identity key, in its token. */
export function nodeStatement(
  { digest }: Pick<FleetEntry, 'digest'>,
  { fleet }: EntryFleet,
  node: EntryNode,
): Uint8Array {
  return encodeMessage('node/fleet-entry', { fleet: fleet.id, signer: node.id, entry: digest });
}

/**
 * Makes the signature line of a node.
 * @param signature over `nodeStatement`: r and s, 64 bytes
 */
export function nodeSignature(fleet: EntryFleet, node: EntryNode, signature: Uint8Array): NoteSignature {
  return { ...nodeKey(fleet, node), signature };
}

/** Returns the signature lines with the name and key id of a node. */
export function linesOf(
  note: Pick<Note, 'signatures'>,
  fleet: EntryFleet,
  node: EntryNode,
): readonly NoteSignature[] {
  return signaturesOf(note, nodeKey(fleet, node));
}

function nodeKey({ fleet }: EntryFleet, node: EntryNode) {
  const name = `${node.name}.${fleet.id}`;
  return { name, keyId: noteKeyId(name, NODE_TYPE, node.identityKey) };
}

/** @throws `malformed`, `too-large` if `parseSignedEntry` would refuse the result */
export function makeSignedEntry(entry: FleetEntry, signatures: readonly NoteSignature[]): SignedEntry {
  return parseSignedEntry(formatNote({ text: entryText(entry), signatures }));
}

/**
 * Returns the entry-signing keys that signed the entry.
 * @throws `not-signed` if a signature of one of them does not verify
 */
export function entrySigners({ note }: SignedEntry, keys: readonly Vkey[]): readonly Vkey[] {
  return keys.filter((key) => isSignedBy(note, key));
}

/** The fleets whose nodes must sign: all that are not retired. */
export function signingFleets({ fleets }: FleetEntry): readonly EntryFleet[] {
  return fleets.filter(({ state }) => state !== 'retired');
}

/** The digest of the entry that a node's first token signed last; undefined if it signs this one. */
export function lastSignedBy({ absent }: EntryFleet, { id }: Pick<EntryNode, 'id'>): Id | undefined {
  return absent?.find(({ node }) => node === id)?.signed;
}

/**
 * Whether the node's first token was replaced before any entry was logged, and so signed none. Its link to the
 * successor names the fleet id too, and so vouches for all keys of the fleet.
 */
export function isReplacedUnlogged(fleet: EntryFleet, node: Pick<EntryNode, 'id'>): boolean {
  return lastSignedBy(fleet, node) === NO_ID && replacementsOf(fleet, node) > 0;
}

/** The node with the identity key of its active token, for `nodeSignature` and `linesOf`. */
export function signerOf(fleet: EntryFleet, node: EntryNode): EntryNode {
  const { identityKey } = tokensOf(fleet, node)[replacementsOf(fleet, node)] ?? node;
  return { ...node, identityKey };
}

/**
 * Whether the note has the required signatures of a node: under this entry, or for an absent node under the
 * one that it signed last. It also verifies what the node's tokens signed about each other.
 * @throws `not-signed` if a signature of the node does not verify
 */
export function isSignedByNode(
  { entry, note }: SignedEntry,
  fleet: EntryFleet,
  node: EntryNode,
  verify: Verify,
): boolean {
  const hasSigned = (signer: EntryNode, digest: Id): boolean => {
    const lines = linesOf(note, fleet, signer);
    const statement = nodeStatement({ digest }, fleet, node);
    for (const { signature } of lines) {
      if (signature.length !== 64 || !verify(signer.identityKey, statement, signature))
        fail('not-signed', 'the signature of a node under the entry does not verify', {
          node: node.name,
          fleet: fleet.fleet.id,
        });
    }
    return lines.length > 0;
  };
  verifyTokens(fleet, node, verify);
  const hasSuccessor = replacementsOf(fleet, node) > 0 && !isAbsent(fleet, node);
  return (
    (isReplacedUnlogged(fleet, node) || hasSigned(node, lastSignedBy(fleet, node) ?? entry.digest)) &&
    (!hasSuccessor || hasSigned(signerOf(fleet, node), entry.digest))
  );
}

/**
 * Verifies that each token of the node was certified by its predecessor, and that each destroyed token signed so
 * itself. Otherwise the operator could name a successor of its own, or keep a token and list it as destroyed.
 */
function verifyTokens(fleet: EntryFleet, node: EntryNode, verify: Verify): void {
  const { tokens, destroyed = [] } = successionOf(fleet, node) ?? {};
  if (tokens === undefined) return;
  const chain = concatBytes(...tokens.flatMap(({ identityKey, link }) => [identityKey, link]));
  followChain(fleet.fleet, nodeOf(fleet.fleet, node.id) as FleetNode, chain, verify);
  for (const { incarnation, signature } of destroyed) {
    const { identityKey, sealingKey } = tokensOf(fleet, node)[incarnation] ?? node;
    if (
      !verify(
        identityKey,
        destroyedStatement(fleet.fleet.id, node.id, { incarnation, sealingKey }),
        signature,
      )
    )
      fail('not-signed', 'an old token did not sign that it is destroyed', { node: node.name, incarnation });
  }
}
