/** Mounts the HSM vendor's client from the pod's machine into the core, according to the module's settings. */

import type { Site } from '../deployment.ts';
import { clientMounts } from '../hosts/containers.ts';
import { type Addition, corePatch, fieldPatch } from './kustomize.ts';

export function hsmClient(site: Site): Addition {
  const mounts = clientMounts(site).map((mount, i) => ({ ...mount, name: `hsm-client-${i}` }));
  if (!site.kubernetes.mountHsmClient || mounts.length === 0) return {};
  const volumeMounts = mounts.map(({ name, path, readOnly }) => ({ name, mountPath: path, readOnly }));
  const pod = {
    nodeSelector: { 'holdfast/hsm-client': site.name },
    // The server gets these groups too, because Kubernetes sets them for a whole pod. But it mounts none of the
    // files to which they give access.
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
