/** Finds probes in a Kubernetes manifest that restart a node while its HSM is unavailable. */
import { parseAllDocuments } from 'yaml';
import type { Report } from '../report.ts';

interface Probe {
  readonly httpGet?: { readonly path?: string; readonly scheme?: string };
}

interface Container {
  readonly name?: string;
  readonly args?: readonly string[];
  readonly startupProbe?: Probe;
  readonly livenessProbe?: Probe;
}

export function checkManifest(report: Report, text: string): void {
  const containers = parseAllDocuments(text).flatMap((document): Container[] => {
    const pod = document.toJS()?.spec?.template?.spec;
    return [pod?.initContainers ?? [], pod?.containers ?? []].flat();
  });
  const nodes = containers.filter(({ args }) => args?.[0] === 'node');
  if (nodes.length === 0) report.add('warning', 'probes', 'no container here runs `holdfast node`');
  for (const { name, startupProbe, livenessProbe } of nodes) {
    const needsHsm = [startupProbe, livenessProbe].some(
      (probe) => probe?.httpGet?.scheme === 'HTTPS' || probe?.httpGet?.path === '/ready',
    );
    if (needsHsm)
      report.add(
        'error',
        'probes',
        `an outage of the HSM restarts ${name}: probe /health at the port of the metrics`,
      );
    else report.add('ok', 'probes', `no outage of the HSM restarts ${name}`);
  }
}
