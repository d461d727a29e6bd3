/**
 * Corrects the token settings of an unfinished ceremony, with all participants present (transcript/correction.ts).
 */
import { adoptedPinFile, generatePin } from '#hsm/config';
import { Secret, systemRandom } from '#protocol/base';
import { HANDOVER } from '../cards/custody.ts';
import { type Pins, prepareShares } from '../cards/new-shares.ts';
import type { AttendedParameters } from '../participants.ts';
import { type Facts, type Plan, planDigest, type RecordedFacts } from '../plan.ts';
import { kindOf } from '../plans/kinds.ts';
import { asFacts } from '../plans/parameters.ts';
import { hasPins } from '../steps/common.ts';
import { tokenStepId } from '../steps/create-key.ts';
import {
  type Change,
  checkCorrection,
  describeChange,
  isAnotherHsm,
  locationsIn,
  replacedBy,
  requireCorrectable,
  tokensIn,
} from '../transcript/correction.ts';
import { type Correction, headerIn, recordedIn } from '../transcript/state.ts';
import { CORRECTION, type Transcript } from '../transcript/transcript.ts';
import { describeFinding } from './findings.ts';
import { requireTokens } from './preflight.ts';
import { CeremonySession } from './session.ts';
import type { CeremonyWorkspace } from './workspace.ts';

interface Sitting {
  /** The plan with the corrected settings. `workspace` must use the same settings. */
  readonly plan: Plan<never>;
  readonly params: AttendedParameters;
  readonly workspace: CeremonyWorkspace;
  readonly transcript: Transcript;
  readonly session: CeremonySession;
}

const STATEMENT =
  'these corrections are needed. I trust each module and variable in them with the PINs, and nobody was alone with this machine since the ceremony began';

/**
 * Records a correction in the transcript. It changes no token, and takes effect only once all have signed.
 * @throws `not-allowed`, `not-confirmed`
 */
export async function correctCeremony(sitting: Sitting): Promise<void> {
  const { plan, workspace, transcript, session } = sitting;
  const { participants, prompter } = session;
  const kind = kindOf(plan.name);
  const before = kind.plan(headerIn(transcript.lines)?.['parameters']);
  const recorded = recordedIn(transcript.lines);
  const changes = requireCorrectable(before, plan, recorded);
  // The observers confirm first, because inspecting a token runs its module.
  prompter.print(['The settings of tokens have changed:', ...changes.map(describeChange)].join('\n  '));
  const who = await session.confirm('observer', STATEMENT, CORRECTION);

  const inspected: Record<string, Facts> = {};
  for (const token of tokensIn(changes)) inspected[token] = await workspace.token(token).readSlot();
  const replaced = tokensIn(changes).filter(
    (token) => replacedBy(changes).includes(token) || isAnotherHsm(token, inspected[token] ?? {}, recorded),
  );
  const correction = { digest: planDigest(plan), parameters: plan.parameters, replaced, inspected };
  checkCorrection(before, plan, recorded, correction);
  if (replaced.length > 0)
    prompter.print(`These must be unused, or reset with their vendor's tool: ${replaced.join(', ')}.`);
  // Check that the replacement tokens are untouched. A token that passes cannot have the PINs that are about
  // to be discarded.
  await requireTokens(kind, plan.parameters, workspace.folder, {
    only: replaced,
    report: (finding) => prompter.print(describeFinding(finding)),
  });

  const newPins = recorded.has(HANDOVER) ? await makePins(sitting, changes, recorded, correction) : undefined;
  await transcript.appendTogether(async (draft) => {
    draft.append({ step: CORRECTION, role: 'observer', who, facts: asFacts({ ...correction, newPins }) });
    await new CeremonySession(participants, prompter, draft).sign(CORRECTION);
  });
}

/**
 * Generates new PINs for each replaced token, and for each token that has no PINs yet and whose PIN format
 * has changed.
 */
async function makePins(
  { plan, params, workspace, session }: Sitting,
  changes: readonly Change[],
  recorded: RecordedFacts,
  { replaced, inspected }: Correction,
): Promise<Correction['newPins']> {
  const adopted = Object.entries(locationsIn(plan)).flatMap(([token, at]) =>
    adoptedPinFile(at) ? token : [],
  );
  const hasItsPins = (token: string): boolean =>
    recorded.has(tokenStepId(token)) ||
    (adopted.includes(token) ? workspace.isAdopted(token) : hasPins(inspected[token] ?? {}));
  const reformed = tokensIn(changes.filter(({ setting }) => setting === 'pins')).filter(
    (token) => !hasItsPins(token),
  );
  const tokens = [...new Set([...replaced, ...reformed])];
  if (tokens.length === 0) return undefined;

  const kept = await workspace.unchangeablePins(tokens);
  const pins = new Map<string, Pins>();
  for (const token of tokens) {
    const format = kept.has(token) ? undefined : await workspace.pinFormat(token);
    const generate = (): Secret<string> => new Secret(generatePin(systemRandom, format));
    // Keep the security officer's PIN of a half-initialised token (`awaitsPin`): it has accepted that PIN, and then
    // refused the user's.
    const hasOfficer = !adopted.includes(token) && inspected[token]?.['awaitsPin'] === true;
    const officer = hasOfficer ? await workspace.custody.pin(token, 'security officer') : generate();
    pins.set(token, { user: kept.get(token) ?? generate(), 'security officer': officer });
  }
  return { ...(await prepareShares(pins, params, workspace, session.prompter)), keptPins: [...kept.keys()] };
}
