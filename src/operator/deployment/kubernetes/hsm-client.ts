/** Gives the core the HSM vendor's client that is installed on its machine, as the module's settings describe it. */

import type { Site } from '../deployment.ts';
import { clientMounts } from '../hosts/containers.ts';
import { type Addition, corePatch, fieldPatch } from './kustomize.ts';

export function hsmClient(site: Site): Addition {
  const mounts = clientMounts(site).map((mount, i) => ({ ...mount, name: `hsm-client-${i}` }));
  if (!site.kubernetes.mountHsmClient || mounts.length === 0) return {};
  const volumeMounts = mounts.map(({ name, path, readOnly }) => ({ name, mountPath: path, readOnly }));
  const pod = {
    nodeSelector: { 'holdfast/hsm-client': site.name },
    // Kubernetes has groups only for a whole pod. The server has none of the files that they open.
    securityContext: { supplementalGroups: site.groups.map(Number) },
    volumes: mounts.map(({ name, path }) => ({ name, hostPath: { path } })),
  };
  return {
    patches: [
      corePatch("The HSM's client.", { volumeMounts }, pod),
      fieldPatch(
        'No stricter level allows hostPath volumes.',
        { kind: 'Namespace' },
        '/metadata/labels/pod-security.kubernetes.io~1enforce',
        'privileged',
      ),
    ],
  };
}
