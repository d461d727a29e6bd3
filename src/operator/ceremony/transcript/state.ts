/** Replays a transcript with its corrections, to get the plan's parameters and the steps that count as done. */
import * as v from '#protocol/schema';
import { HANDOVER } from '../cards/custody.ts';
import type { Facts, RecordedFacts } from '../plan.ts';
import { TOKENS_CHECKLIST } from '../steps/checklist.ts';
import { CUSTODY_PROOF, inspectStepId } from '../steps/common.ts';
import { tokenStepId } from '../steps/create-key.ts';
import { copiesStepId } from '../steps/spare.ts';
import { BEGIN, CORRECTION, END, EXCEPTION, facts, type Line, SIGNATURE } from './transcript.ts';

const texts = v.dictionary(v.string(), v.string());
const correction = v.strictObject({
  /** The plan's new digest and parameters, which replace those in the transcript's first line. */
  digest: v.string(),
  parameters: facts,
  /** The tokens whose preparation begins again. */
  replaced: v.array(v.string()),
  /** The slot information that each changed token reports under its new settings. */
  inspected: v.dictionary(v.string(), facts),
  /** The updated fields of the card handover's record, if the correction made new PINs. */
  newPins: v.optional(
    v.strictObject({ splittings: texts, shareFiles: texts, keptPins: v.array(v.string()) }),
  ),
});
export type Correction = v.Output<typeof correction>;

/**
 * Parses the correction in a transcript's line.
 * @throws `malformed`
 */
export const correctionIn = (line: Line): Correction => v.decodeJson(correction, line.facts, 'a correction');

/** Lists the steps that run again when these tokens are replaced. */
export function repeatedSteps(replaced: readonly string[]): string[] {
  const own = replaced.flatMap((token) => [inspectStepId(token), tokenStepId(token), copiesStepId(token)]);
  return own.length === 0 ? [] : [...own, TOKENS_CHECKLIST, CUSTODY_PROOF];
}

export function withCorrection(
  recorded: RecordedFacts,
  { replaced, newPins }: { readonly replaced: readonly string[] } & Pick<Correction, 'newPins'>,
): Map<string, Facts> {
  const kept = new Map([...recorded].filter(([id]) => !repeatedSteps(replaced).includes(id)));
  const handover = kept.get(HANDOVER);
  if (handover === undefined || newPins === undefined) return kept;
  const others = [handover['keptPins'] ?? []]
    .flat()
    .filter((token) => !Object.hasOwn(newPins.shareFiles, String(token)));
  return kept.set(HANDOVER, {
    ...handover,
    splittings: { ...(handover['splittings'] as Facts), ...newPins.splittings },
    shareFiles: { ...(handover['shareFiles'] as Facts), ...newPins.shareFiles },
    keptPins: [...others, ...newPins.keptPins],
  });
}

/** Lines that are not steps of the plan. */
const META_STEPS: ReadonlySet<string> = new Set([BEGIN, END, EXCEPTION, SIGNATURE]);

export function recordedIn(lines: readonly Line[]): Map<string, Facts> {
  let recorded = new Map<string, Facts>();
  for (const line of lines) {
    if (line.step === CORRECTION) recorded = withCorrection(recorded, correctionIn(line));
    else if (!META_STEPS.has(line.step)) recorded.set(line.step, line.facts);
  }
  return recorded;
}

/**
 * Returns the facts of the transcript's first line, with the plan of the latest correction, or undefined if the
 * transcript is empty.
 */
export function headerIn(lines: readonly Line[]): Facts | undefined {
  const last = lines.findLast(({ step }) => step === CORRECTION);
  if (last === undefined) return lines[0]?.facts;
  const { digest, parameters } = correctionIn(last);
  return { ...lines[0]?.facts, digest, parameters };
}

/** Returns the digests of the active share files, by token. */
export const shareDigestsIn = (lines: readonly Line[]): Facts =>
  (recordedIn(lines).get(HANDOVER)?.['shareFiles'] ?? {}) as Facts;
