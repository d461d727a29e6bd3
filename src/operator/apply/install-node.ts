/** Installs one node in its turn, and waits until it serves. */
import { EXIT } from '#platform/output';
import { fail } from '#protocol/base';
import { type ApplyContext, installerFlags } from './context.ts';
import { verifyInstalled } from './faults.ts';
import { waitForStartup } from './node-startup.ts';
import type { MachinePlan } from './plan.ts';
import { waitForRestartTurn } from './restart-rules.ts';

/**
 * @returns whether the node serves, or lacks only the other nodes
 * @throws if the installer refuses or fails, or the node's turn does not come
 */
export async function installNode(context: ApplyContext, plan: MachinePlan): Promise<boolean> {
  const { host, changes, machineState } = plan;
  await host.upload(changes);
  const isInstalled = machineState.replaced !== undefined;
  if (isInstalled) await waitForRestartTurn(context, plan);
  // Check this after the wait, so that the operator deletes the old store only once enough other nodes serve.
  requireNoOldVolumes(plan);
  await host.commit(changes);
  if (changes.token !== undefined) context.source.markDelivered(host.target);
  await runInstaller(context, plan);
  await host.finish();
  const isUp = (await waitForStartup(context, plan)) && (await verifyInstalled(context, host));
  if (isInstalled) await host.node.lowerFlag();
  return isUp;
}

/** Stops at a node under Compose whose volumes still have the store of a replaced token. */
function requireNoOldVolumes({ host, machineState }: MachinePlan): void {
  const { name, token, remoteFolder } = host.target;
  const isTokenReplaced = (machineState.replaced ?? 0) < (token?.replaced ?? 0);
  if (machineState.hasVolumes && isTokenReplaced)
    fail(
      'not-allowed',
      `${name}: its volumes still have the store of the replaced token, which this command never deletes. Run "docker compose down --volumes" in ${remoteFolder} there, and then this again`,
    );
}

/**
 * Runs the installer without its wait for the node, so that custodians can be asked meanwhile. Its lines about that wait
 * are hidden, because `waitForStartup` shows how it ends.
 */
async function runInstaller({ options }: ApplyContext, { host }: MachinePlan): Promise<void> {
  const isShown = (line: string): boolean => !line.includes(' is installed, ');
  const status = await host.install([...installerFlags(options), '--wait=0'], isShown);
  if (status !== 0 && status !== EXIT.waiting)
    fail(
      'not-allowed',
      `the installer of ${host.target.name} has failed. Mend what it says, and run this again`,
    );
}
