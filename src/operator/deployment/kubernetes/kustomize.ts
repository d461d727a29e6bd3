/** Provides helpers that build kustomize patches and kustomization.yaml. */
import { yamlText } from '../hosts/containers.ts';
import type { Files } from '../layout.ts';

export interface Patch {
  readonly target: { readonly kind: string; readonly name?: string };
  readonly patch: string;
}

/** The resources and patches that one setting adds to the manifests in deploy/kubernetes. */
export interface Addition {
  readonly resources?: Files;
  readonly patches?: readonly Patch[];
}

/**
 * Builds a patch that sets one field.
 * @param path a JSON pointer
 */
export function fieldPatch(why: string, target: Patch['target'], path: string, value: unknown): Patch {
  return { target, patch: yamlText(why, [{ op: 'add', path, value }]) };
}

/** Builds a patch that merges `template` into the template of the node's pod. */
export function podPatch(why: string, template: object): Patch {
  const target = { kind: 'StatefulSet', name: 'holdfast' };
  const patch = {
    apiVersion: 'apps/v1',
    kind: target.kind,
    metadata: { name: target.name },
    spec: { template },
  };
  return { target, patch: yamlText(why, patch) };
}

/** Builds a patch that merges `core` into the core's container, and `pod` into its pod. */
export function corePatch(why: string, core: object, pod: object = {}): Patch {
  // Name `sockets` too: it must stay first, and kustomize moves the containers that a patch names to the front.
  return podPatch(why, {
    spec: { ...pod, initContainers: [{ name: 'sockets' }, { name: 'core', ...core }] },
  });
}

/**
 * Generates kustomization.yaml and its resources.
 * @param keys further keys for kustomization.yaml
 */
export function kustomization(image: string, keys: object, additions: readonly Addition[]): Files {
  const [, newName, newTag, digest] = /^(.*?)(?::([\w.-]+))?(?:@(.+))?$/.exec(image) ?? [];
  const resources: Files = Object.assign({}, ...additions.map((addition) => addition.resources));
  return {
    ...resources,
    'kustomization.yaml': yamlText('Generated. Apply it with "kubectl apply -k", or from an overlay.', {
      apiVersion: 'kustomize.config.k8s.io/v1beta1',
      kind: 'Kustomization',
      resources: Object.keys(resources),
      // Disable hash suffixes in names. They would restart the pod at every change, and leave old secrets
      // behind.
      generatorOptions: { disableNameSuffixHash: true },
      ...keys,
      images: [{ name: 'holdfast', newName, newTag, digest }],
      patches: additions.flatMap(({ patches = [] }) => patches),
    }),
  };
}
