/**
 * The entry point of an attended ceremony. It wires up the plan, the workspace, the custody of PINs, the
 * transcript and the prompter, and then executes the plan (execute.ts).
 */
import { chmodSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { NOTE_FILE } from '#node/release';
import { type Clock, fail, systemClock } from '#protocol/base';
import type { Signer } from '../../signer.ts';
import { Custody, HANDOVER } from '../cards/custody.ts';
import { useShareFiles } from '../cards/new-shares.ts';
import { kindOf } from '../plans/kinds.ts';
import { recordedIn, shareDigestsIn } from '../transcript/state.ts';
import { Transcript } from '../transcript/transcript.ts';
import { type VerifiedTranscript, verifyCorrections, verifyTranscript } from '../transcript/verify.ts';
import { correctCeremony } from './correct.ts';
import { executePlan, type Progress } from './execute.ts';
import type { ActionListener } from './folder.ts';
import { RehearsalPrompter, rehearsalParameters } from './rehearsal.ts';
import { CeremonySession, type Prompter } from './session.ts';
import { CeremonyWorkspace } from './workspace.ts';

export const TRANSCRIPT_FILE = 'transcript.jsonl';

export interface CeremonyOptions {
  readonly kind: string;
  /** An absolute path. The folder gets the transcript and all public files. */
  readonly folder: string;
  /** The ceremony's parameters. If it has begun, they must match those in its transcript. */
  readonly parameters: unknown;
  /** Whether `parameters` are a correction of those of the unfinished ceremony (correct.ts). */
  readonly corrects?: boolean;
  readonly prompter: Prompter;
  /** Folders with the encrypted shares of existing tokens, which role cards decrypt. */
  readonly shares?: readonly string[] | undefined;
  /** The socket at which custodians who attend remotely give their cards. */
  readonly socket?: string | undefined;
  readonly report?: (progress: Progress) => void;
  readonly onAction?: ActionListener;
  readonly clock?: Clock;
}

/** Runs the ceremony, or resumes it. @throws errors of `executePlan` */
export async function runCeremony({
  kind: name,
  folder,
  parameters,
  corrects = false,
  prompter,
  shares,
  socket,
  report,
  onAction,
  clock = systemClock,
}: CeremonyOptions): Promise<void> {
  const kind = kindOf(name);
  const plan = kind.plan(parameters);
  const { participants } = plan;
  if (kind.attended === undefined || participants === undefined)
    return fail('configuration', 'this plan is performed by a program, without people', { plan: name });
  const params = kind.attended.parse(plan.parameters);
  const locations = kind.attended.locations(plan.parameters);
  using workspace = new CeremonyWorkspace(folder, locations, onAction);
  const transcript = new Transcript(join(folder, TRANSCRIPT_FILE), clock);
  verifyCorrections(transcript.lines);
  const session = new CeremonySession(participants, prompter, transcript);
  let operator: Promise<Signer> | undefined;
  workspace.operator = () => {
    operator ??= prompter.signer(
      { role: 'operator', name: params.people.operator.name },
      'in to the appliances',
    );
    return operator;
  };
  const earlier = kind.attended.cards?.(plan.parameters) ?? {};
  const former = kind.attended.former?.(plan.parameters);
  const tokens = Object.keys(locations);
  const handover = () => recordedIn(transcript.lines).get(HANDOVER);
  const takeCustody = (): void => {
    useShareFiles(workspace, shareDigestsIn(transcript.lines));
    workspace.setCustody(
      new Custody({ ...params, earlier, shares, socket, handover }, tokens, session, workspace),
      former && new Custody({ ...former, shares, handover }, tokens, session, workspace),
    );
  };
  takeCustody();
  if (corrects) {
    await correctCeremony({ plan, params, workspace, transcript, session });
    // Close the tokens and reload the custody: after a correction, the PINs in memory and the objects that
    // a module has cached may be outdated.
    workspace.close();
    takeCustody();
  }
  await executePlan(plan, workspace as never, transcript, { session, ...(report && { report }) });
  writeOutcome(workspace);
}

/**
 * Writes the files that are derived from the transcript, unless a step wrote them. It verifies the transcript
 * first, so that everybody leaves with a valid one.
 */
function writeOutcome(workspace: CeremonyWorkspace): void {
  const { files } = verifyTranscript(workspace.read(TRANSCRIPT_FILE) ?? '');
  for (const [file, text] of Object.entries(files))
    if (workspace.read(file) === undefined) workspace.write(file.split('/'), text);
  // Make the note readable for all: a copy keeps the mode, and the launcher reads it as the node's user.
  if (NOTE_FILE in files) chmodSync(workspace.path(NOTE_FILE), 0o644);
}

/**
 * Rehearses the ceremony without people and HSMs (rehearsal.ts). If it needs an earlier ceremony, that is
 * rehearsed first.
 * @throws errors of `executePlan` and `verifyTranscript`
 */
export async function rehearse({
  kind,
  folder,
  parameters,
  ...hooks
}: Omit<CeremonyOptions, 'prompter'>): Promise<VerifiedTranscript> {
  const prompter = new RehearsalPrompter();
  const runAndVerify = async (
    name: string,
    ownFolder: string,
    params: unknown,
    ownHooks: Partial<CeremonyOptions> = {},
  ): Promise<VerifiedTranscript> => {
    await runCeremony({ kind: name, folder: ownFolder, parameters: params, prompter, ...ownHooks });
    return verifyTranscript(readFileSync(join(ownFolder, TRANSCRIPT_FILE), 'utf8'));
  };
  const prepared =
    (await kindOf(kind).attended?.prepare?.(folder, parameters, prompter, runAndVerify)) ?? parameters;
  return runAndVerify(kind, folder, rehearsalParameters(prepared, prompter), hooks);
}
