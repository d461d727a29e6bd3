/** Generates the Secret in which a core stores its encrypted PIN, and the RBAC rules for it (docs/operate/nodes.md). */
import { type ContainerNode, yamlText } from '../hosts/containers.ts';
import { pinSecretOf } from '../hosts/pin-store.ts';
import { type Addition, corePatch } from './kustomize.ts';

const RBAC = 'rbac.authorization.k8s.io';
const ACCOUNT = 'holdfast-core';

/**
 * The service account's credentials, mounted only into the core. By default Kubernetes gives them to the server
 * too.
 */
const CREDENTIALS = [
  { serviceAccountToken: { path: 'token' } },
  { configMap: { name: 'kube-root-ca.crt', items: [{ key: 'ca.crt', path: 'ca.crt' }] } },
  { downwardAPI: { items: [{ path: 'namespace', fieldRef: { fieldPath: 'metadata.namespace' } }] } },
];

function objectsOf({ site, fleet }: ContainerNode): object[] {
  const name = pinSecretOf(site.kubernetes.namespace);
  const role = `holdfast-pin-${site.name}-${fleet}`;
  return [
    // The Secret has no `data`, so that applying it again keeps what the core has written.
    { apiVersion: 'v1', kind: 'Secret', metadata: { name } },
    { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: ACCOUNT } },
    {
      apiVersion: `${RBAC}/v1`,
      kind: 'ClusterRole',
      metadata: { name: role },
      rules: [{ apiGroups: [''], resources: ['secrets'], resourceNames: [name], verbs: ['get', 'patch'] }],
    },
    // A cluster has one binding for the fleet, and its roleRef is immutable. So a second site in that cluster cannot
    // store its PIN.
    {
      apiVersion: `${RBAC}/v1`,
      kind: 'ClusterRoleBinding',
      metadata: { name: `holdfast-one-pin-per-cluster-${fleet}` },
      roleRef: { apiGroup: RBAC, kind: 'ClusterRole', name: role },
      subjects: [{ kind: 'ServiceAccount', name: ACCOUNT }],
    },
  ];
}

export function pinSecret(node: ContainerNode): Addition {
  if (node.site.storePin === undefined) return {};
  const name = 'service-account';
  return {
    resources: { 'pin-secret.yaml': yamlText('Generated for "storePin".', ...objectsOf(node)) },
    patches: [
      corePatch(
        'Only the core can reach the Secret with the PIN.',
        { volumeMounts: [{ name, mountPath: '/var/lib/holdfast-service-account', readOnly: true }] },
        { serviceAccountName: ACCOUNT, volumes: [{ name, projected: { sources: CREDENTIALS } }] },
      ),
    ],
  };
}
