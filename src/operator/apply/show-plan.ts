/** Prints what `holdfast deploy apply` is about to do at each machine. */
import { statSync } from 'node:fs';
import { print } from '#platform/output';
import { PUBLISHER } from '../deployment/layout.ts';
import { isTokenFile } from '../deployment/machines/delivered-tokens.ts';
import type { ApplyOptions } from './context.ts';
import type { MachinePlan } from './plan.ts';

/** The files of a plan that are named one by one. The others are only counted. */
const NAMED_FILES = /^(etc\/|units\/|compose|release|tls\.pem$)/;

export function showPlan(plans: readonly MachinePlan[], options: ApplyOptions): void {
  for (const plan of plans) showMachine(plan, options);
}

function showMachine(plan: MachinePlan, { force, publish }: ApplyOptions): void {
  const { host, changes, faults, nodeStatus } = plan;
  const { name, ssh, token, kind } = host.target;
  print(`${name} (${ssh}): ${summaryOf(plan)}`);
  for (const fault of faults) print(`  ${fault}`);
  if (changes.send.length > 0) print(`  sends ${describeSentFiles(plan)}`);
  if (changes.token === 'to-send') print(`  sends the token ${token?.name}, this one time`);
  if ((changes.needsInstaller || faults.length > 0) && nodeStatus?.mayVote)
    print(`  may restart the node, ${force ? 'whatever the others do' : 'while all others serve'}`);
  if (kind === PUBLISHER && publish) print('  publishes, with the cards for "publishing"');
}

const isFirstInstallation = ({ machineState }: MachinePlan): boolean => machineState.config === undefined;

function summaryOf(plan: MachinePlan): string {
  const { host, changes, faults, nodeStatus } = plan;
  if (changes.needsInstaller && isFirstInstallation(plan)) return 'first installation';
  if (changes.needsInstaller) return `installs revision ${host.target.revisions.at(-1)}`;
  if (faults.length > 0) return 'has its files, but is installed again';
  if (nodeStatus === undefined || nodeStatus.state === 'ready') return 'up to date';
  return `up to date, but its node is not ready (${nodeStatus.state})`;
}

function describeSentFiles(plan: MachinePlan): string {
  const paths = plan.changes.send;
  const bytes = paths.reduce((sum, path) => sum + statSync(plan.host.folder.pathOf(path)).size, 0);
  const total = `${paths.length} ${paths.length === 1 ? 'file' : 'files'} (${formatSize(bytes)})`;
  const named = paths.filter((path) => NAMED_FILES.test(path) && !isTokenFile(path));
  if (isFirstInstallation(plan) || named.length === 0) return total;
  return `${total}, with ${named.join(', ')}`;
}

function formatSize(bytes: number): string {
  return bytes < 1e6 ? `${Math.ceil(bytes / 1e3)} kB` : `${Math.ceil(bytes / 1e6)} MB`;
}
