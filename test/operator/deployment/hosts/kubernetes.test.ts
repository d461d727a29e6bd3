/**
 * Tests what kustomize builds from the manual's settings for Kubernetes. test/docs/kubernetes.test.ts runs the
 * pods.
 * @needs kubectl
 */
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { template } from '../../../../src/operator/deployment/file/template.ts';
import { codeBlocks, ROOT } from '../../../docs/pages.ts';
import { writeKustomization } from './kustomization.ts';

const KUBECTL = join(ROOT, 'node_modules/.conda/bin/kubectl');
const [, MOUNT, PROMETHEUS] = codeBlocks('docs/operate/apply.md', 'yaml').map((text) => parse(text));
const SOLVER = parse(codeBlocks('docs/operate/nodes.md', 'yaml')[1]!);
const ACME = { tls: { acme: { email: 'ops@example.org' } } };

const withModule = (settings: object) => ({
  modules: { hsm: { path: '/opt/hsm/p11.so', ...settings } },
  sites: [{ token: { module: 'hsm' } }],
});

/** Builds the first site's kustomization, and returns its objects by kind. */
const build = (settings: readonly object[]) => byKind(writeKustomization(settings));

function byKind(folder: string) {
  const documents = parseAllDocuments(String(execFileSync(KUBECTL, ['kustomize', folder])));
  return Object.fromEntries(documents.map((document) => [document.get('kind'), document.toJS()]));
}

test.each([
  ['needs "kubernetes.acmeSolver"', [ACME]],
  ['a pod cannot resolve the group name hsm', [MOUNT, withModule({ groups: ['hsm'] })]],
  ['device plugin', [MOUNT, withModule({ devices: ['/dev/hsm'] })]],
  ['small letters', [{ kubernetes: { namespace: 'My_Vault' } }]],
])('an invalid Kubernetes setting is refused with its cause: %s', (message, settings) => {
  expect(() => build(settings)).toThrow(message);
});

describe.runIf(existsSync(KUBECTL))("a site's kustomization", () => {
  test('by default needs no Kubernetes operator, and grants no RBAC rights', () => {
    const kinds = Object.keys(build([]));
    expect(kinds.join()).not.toMatch(/Monitor|Prometheus|Issuer|Role|Account/);
  });

  test("keeps the webhook's URL in a Secret, which the pod mounts and the site guard protects", () => {
    const url = 'https://app.example/hooks/s3cret';
    const folder = writeKustomization([{ webhook: url }]);
    const objects = parseAllDocuments(String(execFileSync(KUBECTL, ['kustomize', folder]))).map((one) =>
      one.toJS(),
    );
    const named = (kind: string) =>
      objects.find((one) => one.kind === kind && one.metadata.name === 'holdfast');
    expect(JSON.stringify(objects)).not.toContain('s3cret');
    expect(atob(named('Secret').data['node.json'].replace(/\s/g, ''))).toContain(url);
    expect(named('Secret').metadata.annotations).toHaveProperty('holdfast/shares');
    expect(named('StatefulSet').spec.template.spec.volumes).toContainEqual({
      name: 'config',
      projected: { sources: [{ configMap: { name: 'holdfast' } }, { secret: { name: 'holdfast' } }] },
    });
  });

  test('has the site guard by default', () => {
    expect(build([])).toHaveProperty('ValidatingAdmissionPolicyBinding');
  });

  test('without the site guard needs no rights beyond its namespace', () => {
    const objects = build([{ kubernetes: { siteGuard: false } }]);
    expect(Object.keys(objects).sort().join(' ')).toBe(
      'ConfigMap Namespace NetworkPolicy Secret Service StatefulSet',
    );
    expect(objects.Namespace.metadata.labels).toEqual({ 'pod-security.kubernetes.io/enforce': 'restricted' });
  });

  test.each([
    ['never', 0],
    ['disk', 1],
  ])(
    'has the site guard and the disruption budget of the init template, with storePin: %s',
    (storePin, evictions) => {
      const { kubernetes } = parse(template({ sites: 3, runtime: 'kubernetes' }));
      const objects = build([{ kubernetes, storePin }]);
      expect(objects).toHaveProperty('ValidatingAdmissionPolicyBinding');
      expect(objects.Namespace.metadata.labels).toHaveProperty('holdfast/node');
      expect(objects.PodDisruptionBudget.spec.maxUnavailable).toBe(evictions);
    },
  );

  test('grants no access to the PIN of a site with the same name in another namespace', () => {
    const [first, second] = ['first', 'second'].map((namespace) => {
      const { ClusterRole, ConfigMap } = build([{ storePin: 'disk', kubernetes: { namespace } }]);
      const { kubernetesSecret } = JSON.parse(ConfigMap.data['node.json']).pinStore;
      expect(ClusterRole.rules).toMatchObject([{ resourceNames: [kubernetesSecret] }]);
      return kubernetesSecret;
    });
    expect(first).not.toBe(second);
  });

  test("combines all settings, and mounts none of the core's volumes into the server", () => {
    const own = { storePin: 'disk', sites: [{ kubernetes: { namespace: 'vault' } }] };
    const objects = build([MOUNT, PROMETHEUS, SOLVER, ACME, withModule({ groups: ['1500'] }), own]);
    const pod = objects.StatefulSet.spec.template.spec;
    const names = (list: readonly { name: string }[]) => list.map(({ name }) => name);
    expect(names(pod.initContainers)).toEqual(['sockets', 'core']);
    expect(pod.initContainers[1].volumeMounts).toContainEqual({
      name: 'hsm-client-0',
      mountPath: '/opt/hsm',
      readOnly: true,
    });
    expect(names(pod.containers[0].volumeMounts)).toEqual(['config', 'tls', 'data', 'run', 'tmp']);
    expect(objects.ClusterRoleBinding.subjects).toMatchObject([
      { name: pod.serviceAccountName, namespace: 'vault' },
    ]);

    const { secretName, dnsNames, ipAddresses } = objects.Certificate.spec;
    expect(dnsNames).toEqual(['north.example', 'old.example']);
    expect(ipAddresses).toEqual(['192.0.2.1']);
    expect(pod.volumes).toContainEqual({ name: 'tls', secret: { secretName } });
    expect(JSON.parse(objects.ConfigMap.data['node.json']).public.tlsKeyFile).toBe(
      '/etc/holdfast-tls/tls.key',
    );

    const alerts = JSON.stringify(objects.PrometheusRule.spec);
    expect(alerts).toContain('HoldfastNodeGone');
    expect(alerts).not.toContain('HoldfastFleetDown');
    expect(objects.ServiceMonitor.metadata.labels.release).toBe('prometheus');
  });
});
