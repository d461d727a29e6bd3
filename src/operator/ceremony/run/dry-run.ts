/**
 * Shows what a ceremony would do, call by call. It rehearses the ceremony in a temporary folder, and lists
 * under each step every command and PKCS#11 call that was really made. On an HSM the calls are the same,
 * except for mechanisms that the probe chooses.
 */
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { systemClock } from '#protocol/base';
import { describePlan } from '../plan.ts';
import type { CeremonyKind } from '../plans/kind.ts';
import { kindOf } from '../plans/kinds.ts';
import { Transcript } from '../transcript/transcript.ts';
import { executePlan, type Progress } from './execute.ts';
import type { ActionListener } from './folder.ts';
import { rehearse, TRANSCRIPT_FILE } from './run.ts';

/** Makes the workspace of a plan without people. */
export type OpenWorkspace = (folder: string, onAction: ActionListener) => Disposable;

export async function dryRun(name: string, parameters: unknown, unattended?: OpenWorkspace): Promise<string> {
  const kind = kindOf(name);
  const actions = new ActionLog();
  using temporary = mkdtempDisposableSync(join(tmpdir(), 'holdfast-dry-run-'));
  const folder = temporary.path;
  await (kind.attended === undefined && unattended
    ? runUnattended(kind, folder, parameters, actions, unattended)
    : runAttended(kind, folder, parameters, actions));
  return describePlan(kind.plan(parameters), actions.summary());
}

async function runAttended(
  kind: CeremonyKind,
  folder: string,
  parameters: unknown,
  actions: ActionLog,
): Promise<void> {
  await rehearse({ kind: kind.name, folder, parameters, report: actions.report, onAction: actions.onAction });
}

async function runUnattended(
  kind: CeremonyKind,
  folder: string,
  parameters: unknown,
  actions: ActionLog,
  open: OpenWorkspace,
): Promise<void> {
  using workspace = open(folder, actions.onAction);
  const transcript = new Transcript(join(folder, TRANSCRIPT_FILE), systemClock);
  await executePlan(kind.plan(parameters), workspace as never, transcript, {
    sequential: true,
    report: actions.report,
  });
}

/** Collects the commands and calls of each step. */
class ActionLog {
  readonly #actions = new Map<string, string[]>();
  #step = '';

  readonly report = ({ step, status }: Progress): void => {
    if (status === 'begun') this.#step = step;
  };

  readonly onAction = (action: string): void => {
    this.#actions.set(this.#step, [...(this.#actions.get(this.#step) ?? []), action]);
  };

  /**
   * Merges repeated calls into one line with their number. For further nodes it lists only calls that differ
   * from the first one's.
   */
  summary(): Map<string, readonly string[]> {
    const first = new Map<string, string>();
    return new Map(
      [...this.#actions].map(([step, actions]) => {
        const [token = ''] = step.split('/');
        const short = collapseRepeats(actions);
        const pattern = short.map((action) => action.replaceAll(token, '*')).join('\n');
        const same = first.get(pattern);
        if (same === undefined) first.set(pattern, step);
        return [step, same === undefined || short.length < 3 ? short : [`as in ${same}`]];
      }),
    );
  }
}

function collapseRepeats(actions: readonly string[]): string[] {
  const runs: { act: string; times: number }[] = [];
  for (const action of actions) {
    const last = runs.at(-1);
    if (last?.act === action) last.times += 1;
    else runs.push({ act: action, times: 1 });
  }
  return runs.map(({ act: action, times }) => (times === 1 ? action : `${action} (${times} times)`));
}
