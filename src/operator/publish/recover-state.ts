/**
 * `holdfast operator recover-state`: rebuilds the operator's lost or outdated state from the log. The operator
 * countersigns only trees of its own entries, so its cosignature identifies those entries. It trusts neither the
 * witness nor the nodes.
 */

import { alarm, fail, fromUtf8, type Id, utf8 } from '#protocol/base';
import { parseNote } from '#protocol/notes';
import { tryVerify } from '#protocol/statements';
import {
  type Checkpoint,
  consistencyProof,
  cosignatureTime,
  inclusionProof,
  leafHash,
  openCheckpoint,
  parseCheckpoint,
  parseProof,
  verifyConsistency,
  verifyInclusion,
} from '#protocol/tlog';
import {
  parseBundle,
  parseRoot,
  parseSignedEntry,
  type Root,
  requireTrusted,
  verifyBundle,
} from '#protocol/trust';
import { leafAt, tileReader } from '#transparency/tiles';
import type { OperatorContext } from './context.ts';

/**
 * Rebuilds the operator's state from the log. It only adds to the state, and may be interrupted and repeated.
 * @param accepted the digests of entries that were never countersigned, and that a person knows as their own
 * @throws `not-allowed` for any other such entry; `alarm` if the log has lost or changed one; `no-quorum`
 */
export async function recoverState(context: OperatorContext, accepted: readonly string[]): Promise<void> {
  const { witness, roots, state, clock } = context;
  const served = await checkpointsOfNodes(context);
  const shown = (await witness.checkpoint()) ?? fail('missing', 'the witness shows an empty log');
  const head = openCheckpoint(shown, roots.latest.log);
  const { size, root } = head;
  const read = tileReader(size, (tile) => witness.tile(tile));

  // Ignore trees that the log did not sign. (Attack: a node uses a stolen, since replaced key to countersign a
  // made-up tree, and so blocks the recovery.)
  const texts = [shown, ...served].filter((text) =>
    roots.logs.some((log) => tryVerify(() => openCheckpoint(text, log))),
  );
  const treesUnder = (candidate: Root) => texts.flatMap((text) => countersigned(candidate, text) ?? []);
  // Check against earlier roots too, because the state and the publishing keys are on one machine, and often lost
  // together.
  const ofLog = [roots.first, ...roots.chain].map(parseRoot).filter(({ log }) => log.name === head.origin);
  for (const { size: oldSize, root: oldRoot } of ofLog.flatMap(treesUnder)) {
    const proof = oldSize <= size && (await consistencyProof(oldSize, size, read));
    if (!proof || !verifyConsistency({ oldSize, oldRoot, size, root, proof }))
      alarm('the log does not contain a tree that this operator has countersigned', { size, oldSize });
  }

  // Count only the trees countersigned under the newest root. A replaced key may have been stolen, so its signature
  // does not prove that an entry is the operator's own.
  const ownSize = Math.max(0, ...treesUnder(roots.latest).map((tree) => tree.size));
  for (let index = 0; index < size; index += 1) {
    const bytes = await leafAt(index, head.size, (tile) => witness.tile(tile));
    const leaf = leafHash(bytes);
    const note = fromUtf8(bytes);
    if (!verifyInclusion({ leaf, index, size, root, proof: await inclusionProof(index, size, read) }))
      alarm('the log shows an entry that is not in the tree it signed', { index });
    if (state.submitted(leaf) !== undefined) continue;
    const { sequence, digest } = parseSignedEntry(note).entry;
    if (index >= ownSize && !accepted.includes(digest)) {
      const folder = state.saveEvidence('unknown-entry', clock(), { [`${index}.entry`]: note });
      fail(
        'not-allowed',
        `nothing shows that this operator has countersigned entry ${sequence}. Read it in ${folder}. Only if you submitted it, pass --accept ${digest}`,
      );
    }
    state.saveSubmitted(note);
  }
}

/**
 * Imports the entries that the operator's other machine has published. An entry that the operator's key has not
 * countersigned is not imported, so `checkLog` refuses it.
 * @throws as `recoverState`
 */
export async function adoptCountersigned(context: OperatorContext): Promise<void> {
  const { witness, roots, state, report } = context;
  const shown = await witness.checkpoint();
  const { size = 0 } = (shown !== undefined && countersigned(roots.latest, shown)) || {};
  if (size === 0) return;
  const last = await leafAt(size - 1, size, (tile) => witness.tile(tile));
  if (state.submitted(leafHash(last)) !== undefined) return;
  await recoverState(context, []);
  report({
    step: 'look',
    message: `warning: entry ${size} was published with this operator's keys from another machine. If that was not yours, the keys are stolen`,
  });
}

/**
 * Imports the newest bundle that the operator's other machine has delivered. Otherwise this machine would mistake a
 * repair that the nodes already have for a new one, and deliver the next entry without a majority of the cosigners.
 * @param size the size of the log, which `checkLog` has verified
 */
export async function adoptDelivered(context: OperatorContext, size: number): Promise<void> {
  const { state, roots, nodes, fleets, minCosigners, clock, verify } = context;
  let sequence = state.bundle ? parseSignedEntry(parseBundle(state.bundle).entry).entry.sequence : 0;
  if (sequence >= size) return;
  const served = await Promise.allSettled(
    fleets.flatMap(({ id, nodes: listed }) =>
      listed.map(async ({ url }) =>
        verifyBundle((await nodes.bundle(url)) ?? '', {
          roots: roots.first,
          policy: { minCosigners, allowSimulated: true },
          purpose: { kind: 'recover', fleet: id as Id },
          nowMs: clock(),
          verify,
        }),
      ),
    ),
  );
  for (const answer of served) {
    if (answer.status === 'rejected' || !answer.value.trusted) continue;
    const { bundle, entry } = requireTrusted(answer.value);
    if (entry.sequence <= sequence || state.submitted(leafHash(utf8(bundle.entry))) === undefined) continue;
    state.saveBundle(bundle.line);
    sequence = entry.sequence;
  }
}

function countersigned({ log, operator }: Root, text: string): Checkpoint | undefined {
  return tryVerify(() => {
    const note = parseNote(text);
    const tree = parseCheckpoint(note.text);
    return tree.origin === log.name && cosignatureTime(note, operator) ? tree : undefined;
  });
}

/**
 * Fetches the checkpoints that the nodes serve. (Attack: the witness exploits the loss of the operator's state to
 * roll its log back to an older tree that the operator has countersigned.)
 */
async function checkpointsOfNodes({ fleets, nodes }: OperatorContext): Promise<string[]> {
  const answers = await Promise.all(
    fleets.map(async ({ quorum, nodes: listed }) => {
      const results = await Promise.allSettled(listed.map(({ url }) => nodes.bundle(url)));
      return {
        quorum,
        bundles: results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : [])),
      };
    }),
  );
  if (answers.every(({ quorum, bundles }) => bundles.length < quorum))
    fail('no-quorum', 'too few nodes answer to show what was published last: run "holdfast doctor"');
  return answers
    .flatMap(({ bundles }) => bundles)
    .flatMap((bundle = '') => tryVerify(() => parseProof(parseBundle(bundle).proof).checkpoint) ?? []);
}
