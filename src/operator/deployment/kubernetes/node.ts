/** Generates the kustomization that runs one node (docs/operate/apply.md). */

import type { Deployment } from '../deployment.ts';
import { outerPorts } from '../hosts/configs.ts';
import { type ContainerNode, yamlText } from '../hosts/containers.ts';
import { settingsDigests } from '../hosts/restarts.ts';
import { deployFile, type Files } from '../layout.ts';
import { certManager } from './cert-manager.ts';
import { hsmClient } from './hsm-client.ts';
import { type Addition, corePatch, fieldPatch, kustomization, podPatch } from './kustomize.ts';
import { pinSecret } from './pin-secret.ts';
import { prometheusOperator } from './prometheus-operator.ts';

/** The values by which a cluster recognises an outdated host folder (deploy/kubernetes/site-guard.yaml). */
export interface FolderHistory {
  /** The digest of the file with the shares of the token's PIN. */
  readonly shares: string;
  /** The digests of all share files that the site has had, including those of its earlier tokens. */
  readonly knownShares: readonly string[];
  /** A number that grows when a fleet is added or retired (`stageOf`). */
  readonly stage: number;
}

const NODE_CONFIG = 'etc/node.json';

/** Whether node.json has the URL of a webhook. That is a secret, so the file then goes into a Secret. */
const hasWebhook = ({ etc }: ContainerNode): boolean => String(etc['node.json']).includes('"eventsUrl"');

export function kubernetesFiles(deployment: Deployment, node: ContainerNode, history: FolderHistory): Files {
  const { site, fleet, etc } = node;
  const secretSettings = hasWebhook(node) ? [NODE_CONFIG] : [];
  const publicSettings = Object.keys(etc)
    .map((name) => `etc/${name}`)
    .filter((path) => !secretSettings.includes(path));
  const secrets = [
    ...(deployment.tls.acme ? [] : [{ name: 'holdfast-tls', files: ['tls.crt=tls.pem'] }]),
    ...(hasWebhook(node) ? [{ name: 'holdfast', files: secretSettings }] : []),
  ];
  const keys = {
    namespace: site.kubernetes.namespace,
    // The label is set only with `siteGuard`, because it also goes on the namespace, which a namespace administrator
    // may not change.
    ...(site.kubernetes.siteGuard && { labels: [{ pairs: { 'holdfast/node': `${site.name}.${fleet}` } }] }),
    configMapGenerator: [{ name: 'holdfast', files: publicSettings }],
    ...(secrets.length > 0 && { secretGenerator: secrets }),
  };
  const additions = [
    base(node),
    secretConfig(node),
    oldFolderGuard(history),
    restarts(node),
    disruptionBudget(node),
    hsmClient(site),
    pinSecret(node),
    certManager(deployment, node),
    prometheusOperator(site),
  ];
  return {
    ...kustomization(deployment.image ?? '', keys, additions),
    'copy-token.sh': deployFile('copy-token.sh'),
  };
}

function base({ site, environment }: ContainerNode): Addition {
  const ports = outerPorts(site);
  const env = Object.entries(environment).map(([name, value]) => ({ name, value }));
  const portPatch = (key: string, name: string, port: number) =>
    fieldPatch(`The port of "${key}".`, { kind: 'Service', name }, '/spec/ports/0/port', port);
  return {
    resources: {
      'namespace.yaml': deployFile('kubernetes/example/namespace.yaml'),
      ...(site.kubernetes.siteGuard && { 'site-guard.yaml': deployFile('kubernetes/site-guard.yaml') }),
      'node.yaml': deployFile('kubernetes/base/node.yaml'),
    },
    patches: [
      portPatch('url', 'holdfast', ports.public),
      portPatch('peer', 'holdfast-peer', ports.peer),
      ...(env.length > 0 ? [corePatch("For the HSM's module.", { env })] : []),
    ],
  };
}

function secretConfig(node: ContainerNode): Addition {
  if (!hasWebhook(node)) return {};
  const sources = [{ configMap: { name: 'holdfast' } }, { secret: { name: 'holdfast' } }];
  const volumes = [{ name: 'config', configMap: null, projected: { sources } }];
  return { patches: [podPatch("node.json has the webhook's secret URL.", { spec: { volumes } })] };
}

/**
 * Adds the annotations that site-guard.yaml compares. They are added even without `siteGuard`, because the
 * admission policy stays in a cluster after the setting is removed.
 */
function oldFolderGuard({ shares, knownShares, stage }: FolderHistory): Addition {
  const annotations = {
    'holdfast/shares': shares,
    'holdfast/known-shares': knownShares.join(' '),
    'holdfast/stage': String(stage),
  };
  const why = 'With these, the site guard refuses an old folder.';
  const target = { kind: 'ConfigMap|Secret|StatefulSet', name: 'holdfast' };
  // kustomize takes the kind and the name from the target.
  const patch = yamlText(why, { apiVersion: 'v1', kind: 'any', metadata: { name: 'any', annotations } });
  return { patches: [{ target, patch }] };
}

function disruptionBudget({ site }: ContainerNode): Addition {
  if (!site.kubernetes.disruptionBudget) return {};
  const why = 'A new pod needs no custodians, so a ready one may be evicted.';
  return {
    resources: { 'disruption-budget.yaml': deployFile('kubernetes/disruption-budget.yaml') },
    patches: site.storePin
      ? [fieldPatch(why, { kind: 'PodDisruptionBudget' }, '/spec/maxUnavailable', 1)]
      : [],
  };
}

function restarts(node: ContainerNode): Addition {
  const annotations = { 'holdfast/core-settings': settingsDigests(node.etc).core };
  return {
    patches: [
      podPatch("A change to the core's settings replaces the pod.", { metadata: { annotations } }),
      fieldPatch(
        'Another change restarts only the server.',
        { kind: 'StatefulSet' },
        '/spec/template/spec/containers/0/args/-',
        '--exit-on-change',
      ),
    ],
  };
}
