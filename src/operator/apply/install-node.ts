/** Installs one node in its turn, has its custodians unlock it, and waits until it serves. */
import { setTimeout as sleep } from 'node:timers/promises';
import { EXIT, say } from '#platform/output';
import { fail } from '#protocol/base';
import type { Host, NodeState } from './host.ts';
import { installerOptions, type Run, type Step } from './run.ts';
import { takeTurn } from './turn.ts';

const POLL_MS = 1000;

/** Lists the nodes that must serve while this one is installed. */
function othersOf({ source, options }: Run, name: string): string[] {
  return source.inventory.nodes
    .filter((node) => node.name !== name && !node.isAbsent && !options.without.includes(node.name))
    .map((node) => node.name);
}

async function obstaclesFor(run: Run, { host, found }: Step): Promise<string[]> {
  const { name, token } = host.target;
  const { othersNeeded, nodes } = run.source.inventory;
  if (run.options.force) return [];
  if ((await host.nodeState()).mayVote) {
    const others = othersOf(run, name);
    if (others.length < othersNeeded)
      fail(
        'not-allowed',
        `${name} is left as it is: it needs ${othersNeeded} other nodes while it restarts, and only ${others.length} would serve. Repair the others first`,
      );
    return run.fleet.obstacles(others);
  }
  // A node that does not vote may be installed at any time, unless its installer would set its store aside for a
  // successor. That store is needed until enough others serve.
  if (found.replaced === token?.replaced) return [];
  const all = nodes.map((node) => node.name).filter((other) => other !== name);
  const obstacles = await run.fleet.obstacles(all);
  return all.length - obstacles.length >= othersNeeded ? [] : obstacles;
}

async function waitForTurn(run: Run, step: Step): Promise<void> {
  const { host } = step;
  const endMs = performance.now() + run.options.wait * 1000;
  await host.watchFlag();
  await takeTurn({
    name: host.target.name,
    announce: () => host.announce(),
    withdraw: () => host.withdraw(),
    obstacles: () => obstaclesFor(run, step),
    pause: async () => performance.now() < endMs && (await sleep(POLL_MS * (1 + 2 * Math.random()), true)),
    say,
  });
}

/** Waits until the node has left these states, or the time is over. */
async function waitWhile(host: Host, states: readonly NodeState[], endMs: number): Promise<NodeState> {
  for (;;) {
    const { state } = await host.nodeState();
    if (!states.includes(state) || performance.now() >= endMs) return state;
    await sleep(POLL_MS);
  }
}

/**
 * Waits for the installed node, and asks for cards if it needs them.
 * @param hasVoted whether the node was in service, so that the next one must wait for it
 * @returns whether it serves, or lacks only the other nodes
 */
async function bringUp(run: Run, host: Host, hasVoted: boolean): Promise<boolean> {
  const { options } = run;
  const { name } = host.target;
  let endMs = performance.now() + options.wait * 1000;
  if ((await waitWhile(host, ['unsettled'], endMs)) === 'waits-for-custodians') {
    say(
      `${name} waits for its custodians, who type their cards here, or run "holdfast custodian give" on its host.`,
    );
    if (process.stdin.isTTY) await host.unlock();
    else if (!hasVoted) return false;
    endMs = performance.now() + options.wait * 1000;
    if ((await waitWhile(host, ['waits-for-custodians'], endMs)) === 'waits-for-custodians') return false;
  }
  // Run the installer again. It changes nothing now, but waits for the node, and says why that is not ready.
  const seconds = Math.max(0, Math.ceil((endMs - performance.now()) / 1000));
  if ((await host.install([`--wait=${seconds}`])) !== 0) return false;
  return (await host.nodeState()).state === 'ready' || waitForPeers(run, name, hasVoted, endMs);
}

/**
 * Waits for a node that does not reach enough others. That is expected only at its first start, while too few of them
 * run.
 * @returns whether it is ready, or that is the case
 */
async function waitForPeers(
  { fleet, source, options }: Run,
  name: string,
  hasVoted: boolean,
  endMs: number,
): Promise<boolean> {
  for (;;) {
    const readiness = await fleet.readiness();
    const running = [...readiness.keys()].filter((other) => other !== name);
    if (readiness.get(name)) return true;
    if ((!hasVoted || options.force) && running.length < source.inventory.othersNeeded) return true;
    if (performance.now() >= endMs) {
      say(
        `${name} does not reach enough other nodes. Check their addresses, and the firewalls between them.`,
      );
      return false;
    }
    await sleep(POLL_MS);
  }
}

/** Stops at a node under Compose whose volumes still have the store of a replaced token. */
function requireNoOldVolumes({ host, found }: Step): void {
  const { name, token, remoteFolder } = host.target;
  if (found.hasVolumes && (found.replaced ?? 0) < (token?.replaced ?? 0))
    fail(
      'not-allowed',
      `${name}: its volumes still have the store of the replaced token, which this command never deletes. Run "docker compose down --volumes" in ${remoteFolder} there, and then this again`,
    );
}

/**
 * @returns whether the node serves, or lacks only the other nodes
 * @throws if the installer refuses or fails, or the node's turn does not come
 */
export async function installNode(run: Run, step: Step): Promise<boolean> {
  const { host, changes, found } = step;
  await host.upload(changes);
  const isInstalled = found.replaced !== undefined;
  if (isInstalled) await waitForTurn(run, step);
  // Check this after the wait, so that the operator deletes the old store only once enough other nodes serve.
  requireNoOldVolumes(step);
  await host.commit(changes);
  if (changes.token !== undefined) run.source.markDelivered(host.target);
  // The installer does not wait, so that custodians can be asked meanwhile. `bringUp` shows how it ends.
  const isAboutWaiting = (line: string): boolean => / is installed, /.test(line);
  const status = await host.install([...installerOptions(run), '--wait=0'], (line) => !isAboutWaiting(line));
  if (status !== 0 && status !== EXIT.waiting)
    fail(
      'not-allowed',
      `the installer of ${host.target.name} has failed. Mend what it says, and run this again`,
    );
  await host.finish();
  const isUp = await bringUp(run, host, step.mayVote);
  if (isInstalled) await host.withdraw();
  return isUp;
}
