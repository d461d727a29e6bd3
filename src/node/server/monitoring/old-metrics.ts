/** Metrics under the names that earlier releases gave them, for the dashboards and alerts that use those. */
import { Gauge, type Registry } from 'prom-client';

/** Registers a metric again under its old name. @param labels maps each current label name to its old name */
function alias(
  registry: Registry,
  old: string,
  today: string,
  labels: Readonly<Record<string, string>>,
): void {
  new Gauge({
    name: old,
    help: `Old name of \`${today}\``,
    labelNames: Object.values(labels),
    registers: [registry],
    async collect() {
      const { values = [] } = (await registry.getSingleMetric(today)?.get()) ?? {};
      this.reset();
      for (const sample of values)
        this.set(
          Object.fromEntries(Object.entries(labels).map(([now, then]) => [then, sample.labels[now]])),
          sample.value,
        );
    },
  });
}

export function addOldNodeMetrics(registry: Registry): void {
  alias(registry, 'holdfast_standing', 'holdfast_membership', { membership: 'standing' });
  alias(registry, 'holdfast_device_failing', 'holdfast_hsm_failing', { call: 'call', returned: 'returned' });
}
