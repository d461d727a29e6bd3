/** Warns of a deployment that would not notify users of an account takeover, or the operator of a failure. */
import { propertiesOf } from '#protocol/base';
import type { Deployment } from '../deployment/deployment.ts';
import type { Report } from '../report.ts';

/** Whether these extra keys for node.json name a webhook. */
const namesWebhook = ({ tenants }: Deployment['node']): boolean =>
  Array.isArray(tenants) && typeof propertiesOf(tenants[0])['eventsUrl'] === 'string';

const addKey = (key: string): string =>
  `Add "${key}: URL" to the deployment file, or "${key}: none" to go without.`;

export function checkWebhookAndAlerts(report: Report, { webhook, alerts, node, sites }: Deployment): void {
  if (webhook === undefined && !namesWebhook(node) && !sites.every((site) => namesWebhook(site.node)))
    report.add(
      'warning',
      'webhook',
      'users do not hear when somebody takes over their account',
      addKey('webhook'),
    );
  if (alerts === undefined)
    report.add('warning', 'alerts', 'no daily check tells you when the fleet fails', addKey('alerts'));
}
