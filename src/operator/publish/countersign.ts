/**
 * Makes a bundle for clients from a log that check-log.ts has verified. It countersigns the checkpoint, waits for
 * the cosignatures of the witness and the cosigners, adds the proof, and makes every check that a client
 * will make.
 */
import { fail } from '#protocol/base';
import type { Vkey } from '#protocol/notes';
import { cosign, cosignatureTime, formatProof, openCheckpoint } from '#protocol/tlog';
import {
  type Bundle,
  FRESHNESS_MS,
  makeBundle,
  parseSignedEntry,
  requireTrusted,
  verifyBundle,
} from '#protocol/trust';
import type { CheckedLog } from './check-log.ts';
import type { OperatorContext } from './context.ts';
import { cosignersNeeded } from './cosigners-needed.ts';

const TOO_FEW =
  'fewer than a majority of the cosigners have cosigned in the last week. People can recover, but registering needs a majority from the last two weeks. Run "holdfast operator refresh --config operator.json" when they are back, or replace them in a new root';
const POLL_MS = 1_000;
/** The cosignatures in a new bundle must not be older than half of what clients accept. */
const COSIGNATURE_AGE_MAX_MS = FRESHNESS_MS / 2;

/**
 * Countersigns the log, and makes a bundle.
 * @param checked a fresh result of check-log.ts, because nothing else may be countersigned
 * @returns the bundle, and warnings about the cosigners that it lacks
 * @throws `unreachable` naming those whose cosignatures are missing
 */
export async function countersignAndBundle(
  context: OperatorContext,
  checked: CheckedLog,
): Promise<{ readonly bundle: Bundle; readonly warnings: readonly string[] }> {
  const { roots, clock, witness, state, report } = context;
  const { text } = checked.checkpoint.note;
  const { operator, log } = roots.latest;
  const line = await cosign(text, operator, Math.floor(clock() / 1000), context.cosign);
  await witness.countersign({ text, signatures: [line] });
  report({ step: 'countersign', message: 'countersigned the log' });
  const { note, index, proof } = checked.last;
  const needed = cosignersNeeded(parseSignedEntry(note).entry, context);
  const { checkpoint, missing } = await awaitCosignatures(context, text, needed);
  const isShort = roots.latest.cosigners.length - missing.length < (roots.latest.cosignerThreshold ?? 0);
  const bundle = makeBundle({
    entry: note,
    proof: formatProof({ index, hashes: proof, checkpoint }),
    roots: roots.chain,
  });
  requireValidBundle(context, bundle, isShort);
  state.saveBundle(bundle.line);
  const cosigners = openCheckpoint(checkpoint, log).note.signatures.length - 1;
  report({
    step: 'bundle',
    message: `made the bundle: ${cosigners} cosignatures, ${bundle.line.length} bytes`,
  });
  const warnings = missing.map(
    (name) => `the cosigner ${name} has not cosigned in the last week: tell the witness`,
  );
  return { bundle, warnings: isShort ? [...warnings, TOO_FEW] : warnings };
}

/** Waits until enough parties have cosigned this checkpoint recently. */
async function awaitCosignatures(
  { roots, witness, cosignaturesLimitMs, clock, sleep, report }: OperatorContext,
  text: string,
  minCosigners: number,
): Promise<{ readonly checkpoint: string; readonly missing: readonly string[] }> {
  const { log, ...root } = roots.latest;
  if (root.cosigners.length < minCosigners)
    fail(
      'configuration',
      `minCosigners: ${minCosigners} must cosign, but the root names ${root.cosigners.length}`,
    );
  const untilMs = clock() + cosignaturesLimitMs;
  for (let reported = false; ; reported = true) {
    const shown = await witness.checkpoint();
    const note = shown === undefined ? undefined : openCheckpoint(shown, log).note;
    if (shown === undefined || note?.text !== text)
      return fail('checkpoint-moved', 'the log grew while its checkpoint was being countersigned');
    const isRecent = (vkey: Vkey): boolean =>
      (cosignatureTime(note, vkey) ?? 0) * 1000 >= clock() - COSIGNATURE_AGE_MAX_MS;
    const others = root.cosigners.filter(isRecent).length;
    const missing = root.cosigners.filter((vkey) => !isRecent(vkey)).map(({ name }) => name);
    if (isRecent(root.witness) && isRecent(root.operator) && others >= minCosigners)
      return { checkpoint: shown, missing };
    if (clock() >= untilMs) {
      const who =
        isRecent(root.witness) && others < minCosigners
          ? `the cosigner ${missing.join(' or ')}: it must run and list the log in "witnessed", and the witness must list it in "log.witnesses". The nodes keep their last bundle`
          : `the witness ${root.witness.name}`;
      fail('unreachable', `the log has no recent cosignature from ${who}`, {
        witness: isRecent(root.witness),
        thirdParties: others,
        wanted: minCosigners,
      });
    }
    if (!reported)
      report({
        step: 'cosignatures',
        message: `waiting for cosignatures: ${others} of ${minCosigners} cosigners`,
      });
    await sleep(POLL_MS);
  }
}

/**
 * Verifies the bundle as a client that pins the first root would.
 * @param isShort whether it lacks the root's cosigner threshold, and so serves only recoveries
 */
function requireValidBundle(
  { roots, minCosigners, clock, verify }: OperatorContext,
  bundle: Bundle,
  isShort: boolean,
): void {
  const { fleets } = parseSignedEntry(bundle.entry).entry;
  const [fleet] = fleets;
  const registers = !isShort && fleets.some(({ state }) => state === 'active');
  const verdict = verifyBundle(bundle.line, {
    roots: roots.first,
    policy: { minCosigners, allowSimulated: true },
    nowMs: clock(),
    purpose:
      registers || fleet === undefined ? { kind: 'register' } : { kind: 'recover', fleet: fleet.fleet.id },
    verify,
  });
  requireTrusted(verdict);
}
