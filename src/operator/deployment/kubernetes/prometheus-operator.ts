/** Generates the resources with which the Prometheus operator scrapes a node, and loads deploy/alerts.yml. */
import { parse } from 'yaml';
import type { Site } from '../deployment.ts';
import { yamlText } from '../hosts/containers.ts';
import { deployFile } from '../layout.ts';
import type { Addition } from './kustomize.ts';

interface RuleGroup {
  readonly rules: readonly { readonly alert: string }[];
}

/**
 * The alerts that need the metrics of all nodes, and are left out. A cluster sees one node, and would report a dead
 * fleet whenever that node restarts.
 */
const NEED_ALL_NODES = ['HoldfastFleetDown', 'HoldfastTokensPutBack'];

export function prometheusOperator({ kubernetes }: Site): Addition {
  if (kubernetes.prometheusOperator === undefined) return {};
  const metadata = { name: 'holdfast', labels: kubernetes.prometheusOperator.labels };
  const object = (kind: string, spec: object) => ({
    apiVersion: 'monitoring.coreos.com/v1',
    kind,
    metadata,
    spec,
  });
  const monitor = object('ServiceMonitor', {
    selector: { matchLabels: { app: 'holdfast' } },
    // Take the job's name from the label `app`, because the alerts expect the job "holdfast".
    jobLabel: 'app',
    endpoints: [{ port: 'metrics' }],
  });
  const groups = parse(deployFile('alerts.yml')).groups.map((group: RuleGroup) => ({
    ...group,
    rules: group.rules.filter(({ alert }) => !NEED_ALL_NODES.includes(alert)),
  }));
  const text = yamlText(
    'Generated for "kubernetes.prometheusOperator".',
    monitor,
    object('PrometheusRule', { groups }),
  );
  return { resources: { 'prometheus-operator.yaml': text } };
}
