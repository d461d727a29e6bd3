/** Describes the steps of a plan that install certificates and folders on the hosts. */

import type { Context } from '../../deployment/ceremonies/later-ceremonies.ts';
import type { Deployment } from '../../deployment/deployment.ts';
import { HOSTS, PUBLISHER, SNAPSHOT_JOB, shownPath } from '../../deployment/layout.ts';
import { loginOf } from '../../deployment/machines/machines.ts';
import type { HostEffect, HostPlan, Plan } from '../../deployment/plan/plan.ts';

export function certificateSteps(deployment: Deployment, { site, certificate }: HostPlan): string[] {
  if (certificate !== 'obtain') return [];
  const request = shownPath(deployment, `${HOSTS}/${site.name}/tls.csr`);
  const authority = deployment.tls.caFile === undefined ? 'a public one' : `one in ${deployment.tls.caFile}`;
  return [
    `Have ${request} certified, and put the chain beside it as tls.pem. The authority must be ${authority}.`,
  ];
}

/** Whether `holdfast deploy apply` installs the nodes. Appliances and Kubernetes have their own commands. */
const isOverSsh = ({ runtime }: Deployment): boolean => runtime === 'systemd' || runtime === 'compose';

const RESTARTS: Readonly<Record<HostEffect, string>> = {
  unlock: 'restart its core, with its custodians',
  core: 'restart its core',
  server: 'restart its server',
  reload: 'update it without a restart',
};

/**
 * The message for a plan without host changes. It is conditional, because a plan cannot know whether the hosts have
 * the previous run's files.
 */
const NO_HOST_CHANGES =
  'Nothing changes for hosts that have their last folder. Installing it again restarts nothing.';

function applianceStep(deployment: Deployment): string {
  const folder = shownPath(deployment, HOSTS);
  const hosts = folder === HOSTS ? '' : ` --hosts ${folder}`;
  return `Give each custodian a copy of ${folder}. For each node, run: holdfast appliance install NODE --key KEY${hosts}`;
}

/** Says how the nodes of a pinned fleet get an entry in which another fleet is added or retired. */
export function newEntryStep(deployment: Deployment): string {
  if (deployment.runtime !== 'appliance')
    return `Install the folders of ${shownPath(deployment, HOSTS)}, at one host at a time.`;
  return `${applianceStep(deployment)}\n    The entry is sealed, so the custodians unlock each node before you install the next.`;
}

/** Lists the steps for the nodes' hosts, other than those that `applySteps` lists. */
export function hostSteps(deployment: Deployment, { hosts, changes }: Plan, isAll: boolean): string[] {
  const folder = shownPath(deployment, HOSTS);
  if (deployment.runtime === 'appliance') return [applianceStep(deployment)];
  if (isAll)
    return isOverSsh(deployment)
      ? []
      : [`Bring each folder of ${folder} to its host, and run there: kubectl apply -k NODE`];

  const startsAcme = changes.some(({ key, from }) => key === 'tls.acme.email' && from === undefined);
  const pods = hosts.flatMap(({ site: { name }, effect }) =>
    effect === undefined || isOverSsh(deployment)
      ? []
      : `For ${name}, ${RESTARTS[effect]}, and wait until its pod is ready: kubectl apply -k ${folder}/${name}`,
  );
  const isUnchanged = hosts.every(({ effect }) => effect === undefined);
  return [...(startsAcme ? [acmeStep(deployment)] : []), ...(isUnchanged ? [NO_HOST_CHANGES] : pods)];
}

/** Lists the nodes that `holdfast deploy apply` would change, each with the effect. */
export function nodeChanges(deployment: Deployment, { hosts }: Plan, isAll: boolean): string[] {
  if (!isOverSsh(deployment)) return [];
  if (isAll) return [hosts.map(({ site }) => site.name).join(', ')];
  return hosts.flatMap(({ site, effect }) =>
    effect === undefined ? [] : `${site.name}: ${RESTARTS[effect]}`,
  );
}

/**
 * Describes the one command that installs these machines, and who runs it.
 * @param changes a line for each machine
 */
export function applySteps(
  { deployment, exportTo }: Pick<Context, 'deployment' | 'exportTo'>,
  changes: readonly string[],
  publishes: boolean,
): string[] {
  if (changes.length === 0) return [];
  const { machines, people } = deployment;
  const list = changes.map((change) => `\n      ${change}`).join('');
  const lacksAddress = changes.some(
    (name) => [SNAPSHOT_JOB, PUBLISHER].includes(name) && !loginOf(deployment, name).ssh,
  );
  const address = lacksAddress
    ? [`Name a machine that stays on, and has no node, in machines.${SNAPSHOT_JOB}.ssh.`]
    : [];
  const hasAdmins = Object.values(machines).some(
    ({ admin = people.operator.name }) => admin !== people.operator.name,
  );
  if (!hasAdmins && exportTo === undefined)
    return [...address, `Install the machines: holdfast deploy apply${publishes ? ' --publish' : ''}${list}`];
  return [
    ...address,
    exportTo === undefined
      ? 'Write a folder for each admin: holdfast deploy generate --export FOLDER'
      : `Give each admin their folder from ${exportTo}, and delete it there.`,
    `Each admin runs in their folder: holdfast deploy apply${list}`,
    ...(publishes ? ["The publisher's admin adds --publish, and needs the custodians."] : []),
  ];
}

function acmeStep({ runtime }: Deployment): string {
  if (runtime === 'kubernetes') return 'Install cert-manager in each cluster.';
  return `Open port 80 of each host${runtime === 'systemd' ? ', and install lego there' : ''}.`;
}
