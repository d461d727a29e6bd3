/**
 * Collects the signatures for a candidate: from entry-signing keys, and from every node that has not signed yet. A
 * node signs only what is true about itself, so a wrong statement about a node is found here, before the
 * entry reaches the log.
 */
import { fail, HoldfastError } from '#protocol/base';
import type { EntryFleet, EntryNode } from '#protocol/fleet';
import type { NoteSignature } from '#protocol/notes';
import { isAbsent } from '#protocol/spares';
import {
  entrySigners,
  isSignedByNode,
  linesOf,
  makeSignedEntry,
  nodeSignature,
  type SignedEntry,
  signerOf,
  signingFleets,
} from '#protocol/trust';
import { addSignatures, type Candidate } from './candidate.ts';
import type { OperatorContext } from './context.ts';

/**
 * Collects the missing signatures of an entry. Those collected are kept after an error.
 * @throws `configuration` if there are too few entry-signing keys; `untrue-entry`, `unreachable`
 */
export async function signEntry(context: OperatorContext, drafted: Candidate): Promise<SignedEntry> {
  const released = await withReleaseSignatures(context, drafted);
  const missing = signingFleets(released.entry).flatMap((fleet) =>
    fleet.nodes
      .filter(
        (node) => !isAbsent(fleet, node) && lineOf(released, fleet, signerOf(fleet, node)) === undefined,
      )
      .map((node) => ({ fleet, node })),
  );
  const signedText = makeSignedEntry(released.entry, released.signatures).text;
  let candidate = released;
  const results = await Promise.allSettled(
    missing.map(async ({ fleet, node }) => {
      const line = await requestNodeSignature(context, released, signedText, fleet, node);
      // Add to `candidate` and not to `released`, because other signatures may have arrived meanwhile.
      candidate = addSignatures(context.state, candidate, [line]);
      context.report({ step: 'nodes', message: `${node.name} signed the entry` });
    }),
  );
  const failed = results.flatMap((end, i) =>
    end.status === 'rejected' ? { error: end.reason as unknown, node: missing[i]?.node.name } : [],
  );
  if (failed.length > 0) refuse(failed);
  return makeSignedEntry(candidate.entry, inOrder(candidate));
}

async function withReleaseSignatures(context: OperatorContext, candidate: Candidate): Promise<Candidate> {
  const { threshold, keys } = context.roots.latest.release;
  const { signatures, entry } = candidate;
  const signerCount =
    signatures.length === 0 ? 0 : entrySigners(makeSignedEntry(entry, signatures), keys).length;
  if (signerCount >= threshold) return candidate;
  const lines = await context.release(entry);
  context.report({
    step: 'release',
    message: `signed with ${lines.length} entry-signing ${lines.length === 1 ? 'key' : 'keys'}`,
  });
  return addSignatures(context.state, candidate, lines);
}

async function requestNodeSignature(
  context: OperatorContext,
  { entry, signatures }: Candidate,
  signedText: string,
  fleet: EntryFleet,
  node: EntryNode,
): Promise<NoteSignature> {
  const { signature } = await context.nodes.sign(node.url, {
    entry: signedText,
    roots: [...context.roots.chain],
  });
  const line = nodeSignature(fleet, signerOf(fleet, node), signature);
  // Verify the signature now, and not only at the witness, because the address may belong to another node.
  if (!isSignedByNode(makeSignedEntry(entry, [...signatures, line]), fleet, node, context.verify))
    fail('alarm', 'a signature was not found where it stands');
  return line;
}

function lineOf(candidate: Candidate, fleet: EntryFleet, node: EntryNode): NoteSignature | undefined {
  return linesOf(candidate, fleet, node)[0];
}

/**
 * Sorts the signatures, so that the leaf does not depend on who answered first: entry-signing keys first, then
 * nodes in the order of the entry.
 */
function inOrder(candidate: Candidate): readonly NoteSignature[] {
  const nodeSignatures = signingFleets(candidate.entry).flatMap((fleet) =>
    fleet.nodes.flatMap((node) =>
      [node, signerOf(fleet, node)].flatMap((signer) => lineOf(candidate, fleet, signer) ?? []),
    ),
  );
  return [
    ...candidate.signatures.filter((line) => !nodeSignatures.includes(line)),
    ...new Set(nodeSignatures),
  ];
}

function refuse(failed: readonly { readonly error: unknown; readonly node: string | undefined }[]): never {
  const [first] = failed;
  if (!(first?.error instanceof HoldfastError)) throw first?.error;
  const { code, message, evidence } = first.error;
  const others = failed.length === 1 ? '' : `; ${failed.length - 1} more nodes did not sign`;
  const absentNodes = code === 'unreachable' ? `. If it is lost for good: --without ${first.node}` : '';
  return fail(
    code,
    `${first.node} does not sign the entry: ${message}${others}${absentNodes}`,
    evidence,
    first.error,
  );
}
