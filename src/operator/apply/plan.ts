/** Looks at the machines, puts them into the order in which they are installed, and prints that plan. */
import { statSync } from 'node:fs';
import { print } from '#platform/output';
import { fail } from '#protocol/base';
import { LOG_HOST, PUBLISHER, SNAPSHOT_JOB } from '../deployment/layout.ts';
import { isTokenFile } from '../deployment/machines/delivered-tokens.ts';
import type { Target } from '../deployment/machines/inventory.ts';
import { changesFor } from './changes.ts';
import { Host } from './host.ts';
import { LocalFolders } from './local-folder.ts';
import { RemoteShell } from './remote-shell.ts';
import type { Run, Step } from './run.ts';

/** The files of a plan that are named one by one. The others are only counted. */
const NAMED_FILES = /^(etc\/|units\/|compose|release\.tar$|tls\.pem$)/;

/**
 * Connects to each machine and locks it, one after the other, because ssh may ask questions.
 * @param connections closes the connections
 * @throws as `changesFor`, before any machine is changed
 */
export async function makePlan(
  run: Run,
  targets: readonly (Target & { readonly ssh: string })[],
  connections: AsyncDisposableStack,
): Promise<Step[]> {
  const folders = new LocalFolders(run.source);
  const steps: Step[] = [];
  for (const target of targets) {
    const host = new Host(target, await folders.read(target), connections.use(new RemoteShell(target.ssh)));
    await host.lock();
    const found = await host.inspect();
    const changes = changesFor(target, host.folder.files, found, run.options);
    const node = found.replaced === undefined ? { state: undefined, mayVote: false } : await host.nodeState();
    steps.push({ host, found, changes, ...node });
  }
  const changesNodes = steps.some(
    ({ host, changes }) => host.target.kind === 'node' && changes.needsInstaller,
  );
  const publishesFirst = changesNodes && (await run.fleet.forbidsRelease());
  if (publishesFirst && !run.options.publish) refuseRelease();
  return steps.toSorted((a, b) => rankOf(a, publishesFirst) - rankOf(b, publishesFirst));
}

export function refuseRelease(): never {
  return fail(
    'not-allowed',
    'the log does not permit this release yet, so no node would start with it. First run "holdfast deploy apply --publish" for the publisher',
  );
}

/**
 * Nodes that are out of service come before the others, which wait for them. The snapshot job and the publisher
 * come last, because they need the nodes.
 */
function rankOf({ host, mayVote }: Step, publishesFirst: boolean): number {
  const ranks = {
    [LOG_HOST]: 0,
    node: mayVote ? 3 : 2,
    [SNAPSHOT_JOB]: 5,
    [PUBLISHER]: publishesFirst ? 1 : 4,
  };
  return ranks[host.target.kind];
}

export function showPlan({ options }: Run, steps: readonly Step[]): void {
  for (const { host, found, changes, state, mayVote } of steps) {
    const { name, ssh, revisions, token, kind } = host.target;
    const isNew = found.config === undefined;
    const from = isNew ? 'first installation' : `installs revision ${revisions.at(-1)}`;
    const rest = state === undefined || state === 'ready' ? '' : `, but its node is not ready (${state})`;
    print(`${name} (${ssh}): ${changes.needsInstaller ? from : `up to date${rest}`}`);
    if (changes.send.length > 0) print(`  sends ${describeFiles(host, changes.send, isNew)}`);
    if (changes.token === 'to-send') print(`  sends the token ${token?.name}, this one time`);
    if (changes.needsInstaller && mayVote)
      print(
        options.force
          ? '  may restart the node, whatever the others do'
          : '  may restart the node, while all others serve',
      );
    if (kind === PUBLISHER && options.publish) print('  publishes, with the cards for "publishing"');
  }
}

function describeFiles({ folder }: Host, paths: readonly string[], isNew: boolean): string {
  const bytes = paths.reduce((sum, path) => sum + statSync(folder.pathOf(path)).size, 0);
  const size = bytes < 1e6 ? `${Math.ceil(bytes / 1e3)} kB` : `${Math.ceil(bytes / 1e6)} MB`;
  const named = isNew ? [] : paths.filter((path) => NAMED_FILES.test(path) && !isTokenFile(path));
  const files = `${paths.length} ${paths.length === 1 ? 'file' : 'files'} (${size})`;
  return named.length === 0 ? files : `${files}, with ${named.join(', ')}`;
}
