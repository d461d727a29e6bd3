/** Holds the state of one run of `holdfast deploy restore`, and writes its files. */
import { writeAtomically } from '#platform/system';
import { jsonText } from '#protocol/base';
import { CeremonyHistory } from '../../deployment/ceremonies/history.ts';
import type { Context } from '../../deployment/ceremonies/later-ceremonies.ts';
import { DEPLOYMENT_FILE } from '../../deployment/file/read.ts';
import { withLineageLock } from '../../deployment/fleet-lineage/links.ts';
import { generate } from '../../deployment/generate.ts';
import { RESTORE_FILE } from '../../deployment/layout.ts';
import type { ScannedSnapshot } from '../../deployment/restore/plan.ts';
import { type RestoreProgress, saveProgress } from '../../deployment/restore/progress.ts';
import { approvePinnedRestore, isPinned } from '../../deployment/snapshots/snapshots.ts';
import { proposalOf, type RestorePlan } from '../../fleet-snapshots/proposal.ts';
import { type AccessOptions, loadForSnapshots } from './snapshot.ts';
import type { HoldOptions } from './steps.ts';
import type { Wait } from './waiting.ts';

export interface RestoreOptions extends AccessOptions, HoldOptions {
  readonly dead?: readonly string[];
  readonly site?: string;
  readonly wait?: true;
  readonly abandon?: true;
}

interface RestoreRequest {
  readonly path: string;
  readonly snapshot: ScannedSnapshot;
  readonly options: RestoreOptions;
  readonly wait: Wait;
}

export class RestoreRun {
  readonly request: RestoreRequest;
  #context: Context;

  constructor(context: Context, request: RestoreRequest) {
    this.#context = context;
    this.request = request;
  }

  get context(): Context {
    return this.#context;
  }

  rereadCeremonies(): void {
    this.#context = { ...this.#context, ceremonies: new CeremonyHistory(this.#context.deployment) };
  }

  /**
   * Writes the restore's approval for a pinned fleet, or else the proposal for the witness. It is safe to repeat.
   */
  propose(plan: RestorePlan): void {
    const { deployment, ceremonies } = this.#context;
    this.record(plan, 'planned');
    if (isPinned(deployment)) approvePinnedRestore(deployment, ceremonies.entry, plan);
    else writeAtomically(deployment.at(RESTORE_FILE), jsonText([proposalOf(plan)]), { isPublic: true });
  }

  /**
   * Writes the generated files from a fresh read of the deployment file, which may have changed during a wait. It
   * issues no certificates, and so needs no key.
   */
  writeFiles(): Promise<void> {
    return withLineageLock(this.#context.deployment, async () => {
      const { deployment, ceremonies, release } = await loadForSnapshots(this.request.options);
      generate(deployment, ceremonies, release);
    });
  }

  record(plan: RestorePlan, state: RestoreProgress['state']): void {
    const restore = {
      snapshot: plan.restore.snapshot,
      command: commandOf(this.request),
      sites: this.sitesOf(plan),
    };
    saveProgress(this.#context.deployment, { ...restore, state });
  }

  sitesOf({ restore, absent }: RestorePlan): RestoreProgress['sites'] {
    const { ceremonies } = this.#context;
    return this.request.snapshot.entryFleet.nodes
      .filter(({ id }) => !absent.some((node) => node.id === id))
      .sort((a, b) => (a.name < b.name ? -1 : 1))
      .map(({ id, name }) => {
        const named = restore.tokens.find(({ node }) => node === id);
        const token = named ? ceremonies.nameOf(name, named.incarnation) : ceremonies.tokensOf(name).active;
        return { name, token, imports: named !== undefined };
      });
  }
}

function commandOf({ path, options: { file, dead, without, metrics } }: RestoreRequest): string {
  const given = Object.entries({
    dead,
    without,
    metrics,
    file: file === DEPLOYMENT_FILE ? undefined : [file],
  });
  const args = [path, ...given.flatMap(([name, values]) => (values ? [`--${name}`, ...values] : []))];
  return `holdfast deploy restore ${args.map(quoted).join(' ')}`;
}

const quoted = (word: string): string =>
  /^[\w./:=-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
