/** Describes the steps of a plan that install certificates and folders on the hosts. */
import type { Deployment } from '../../deployment/deployment.ts';
import { HOSTS, shownPath } from '../../deployment/layout.ts';
import type { HostEffect, HostPlan, Plan } from '../../deployment/plan/plan.ts';

export function certificateSteps(deployment: Deployment, { site, certificate }: HostPlan): string[] {
  if (certificate !== 'obtain') return [];
  const request = shownPath(deployment, `${HOSTS}/${site.name}/tls.csr`);
  const authority = deployment.tls.caFile === undefined ? 'a public one' : `one in ${deployment.tls.caFile}`;
  return [
    `Have ${request} certified, and put the chain beside it as tls.pem. The authority must be ${authority}.`,
  ];
}

export function installAllStep(deployment: Deployment): string {
  const hosts = shownPath(deployment, HOSTS);
  if (deployment.runtime === 'appliance')
    return `Give each custodian a copy of ${hosts}. For each node, run: holdfast appliance install NODE --key KEY`;
  const install = deployment.runtime === 'kubernetes' ? 'kubectl apply -k NODE' : 'sh NODE/install.sh';
  return `Bring each folder of ${hosts} to its host, and run there: ${install}`;
}

const RESTARTS: Readonly<Record<HostEffect, string>> = {
  unlock: 'restart its core, with its custodians',
  core: 'restart its core',
  server: 'restart its server',
  reload: 'update it without a restart',
};

/** The message for a plan without host changes. A plan cannot know whether the hosts have the previous run's files. */
const NO_HOST_CHANGES =
  'Nothing changes for hosts that have their last folder. Installing it again restarts nothing.';

export function installSteps(deployment: Deployment, { hosts, changes }: Plan): string[] {
  const steps = hosts.flatMap(({ site: { name }, effect }) => {
    if (effect === undefined) return [];
    const folder = shownPath(deployment, `${HOSTS}/${name}`);
    if (deployment.runtime === 'kubernetes')
      return `For ${name}, ${RESTARTS[effect]}, and wait until its pod is ready: kubectl apply -k ${folder}`;
    const option = deployment.runtime === 'systemd' && effect === 'unlock' ? ' --unlock' : '';
    return `Bring ${folder} to its host, and ${RESTARTS[effect]}: sh ${name}/install.sh${option}`;
  });
  const startsAcme = changes.some(({ key, from }) => key === 'tls.acme.email' && from === undefined);
  return [...(startsAcme ? [acmeStep(deployment)] : []), ...(steps.length > 0 ? steps : [NO_HOST_CHANGES])];
}

function acmeStep({ runtime }: Deployment): string {
  if (runtime === 'kubernetes') return 'Install cert-manager in each cluster.';
  return `Open port 80 of each host${runtime === 'systemd' ? ', and install lego there' : ''}.`;
}
