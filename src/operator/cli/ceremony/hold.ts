/** Holds or rehearses a ceremony on this terminal, for `holdfast ceremony` and `holdfast deploy`. */

import { mkdirSync, mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { withFolderLock } from '#platform/deployment';
import { say } from '#platform/output';
import { fail, systemClock } from '#protocol/base';
import { type Participants, signersOf } from '../../ceremony/participants.ts';
import { warningsOf } from '../../ceremony/plans/kind.ts';
import { kindOf } from '../../ceremony/plans/kinds.ts';
import { type CeremonyOptions, rehearse, runCeremony, TRANSCRIPT_FILE } from '../../ceremony/run/run.ts';
import type { Prompter } from '../../ceremony/run/session.ts';
import { Transcript, wordRows } from '../../ceremony/transcript/transcript.ts';
import { showStepProgress } from '../dev/options.ts';
import { LineReader } from './line-reader.ts';
import { showStep } from './output.ts';
import { requireKeyOf } from './signing-key.ts';
import { TerminalPrompter } from './terminal-prompter.ts';

/**
 * Holds a ceremony on this terminal.
 * @param keyFiles the files of signing keys, by person. Signers who are not listed are asked for theirs.
 */
export async function holdCeremony(
  options: Pick<CeremonyOptions, 'kind' | 'folder' | 'parameters' | 'corrects' | 'shares' | 'socket'> & {
    readonly prompter?: Prompter | undefined;
  },
  keyFiles: ReadonlyMap<string, string>,
): Promise<void> {
  const { kind, folder, parameters } = options;
  const participants = kindOf(kind).plan(parameters).participants ?? fail('alarm', 'a plan without people');
  for (const warning of warningsOf(kindOf(kind), parameters)) say(`Warning: ${warning}`);
  requireKeys(participants, keyFiles);
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  using reader = new LineReader();
  const prompter = options.prompter ?? new TerminalPrompter(reader, participants, keyFiles);
  await withFolderLock(folder, () => runCeremony({ ...options, prompter, report: showStep }));
  const { head } = new Transcript(join(folder, TRANSCRIPT_FILE), systemClock);
  say(`\nThe ceremony is done. Write down the digest of the transcript's last line:\n  ${head}`);
  for (const row of wordRows(head)) say(`  ${row}`);
}

/**
 * Checks that each given key file belongs to its signer.
 * @throws as `requireKeyOf`
 */
export function requireKeys(participants: Participants, keyFiles: ReadonlyMap<string, string>): void {
  for (const signer of signersOf(participants)) {
    const file = keyFiles.get(signer.name);
    if (file !== undefined) requireKeyOf(signer, file);
  }
}

/**
 * Rehearses a ceremony.
 * @param keep the folder for the results; without it they are removed
 */
export async function rehearseIn(name: string, parameters: unknown, keep?: string): Promise<void> {
  using cleanup = new DisposableStack();
  const folder =
    keep === undefined
      ? cleanup.use(mkdtempDisposableSync(join(tmpdir(), 'holdfast-rehearsal-'))).path
      : resolve(keep);
  for (const warning of warningsOf(kindOf(name), parameters)) say(`Warning: ${warning}`);
  const { head, signers } = await rehearse({ kind: name, folder, parameters, report: showStepProgress });
  say(
    `Rehearsed and verified: ${signers.length} people would have signed. Digest of the transcript's last line: ${head}`,
  );
}

/** Reads a repeated option of the form NAME=VALUE. */
export function collectPairs(
  text: string,
  before: ReadonlyMap<string, string> = new Map(),
): ReadonlyMap<string, string> {
  const at = text.indexOf('=');
  return new Map([...before, [text.slice(0, at), text.slice(at + 1)]]);
}
