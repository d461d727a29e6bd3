/** Warns of a deployment that would not notify users of an account takeover, or the operator of a failure. */
import { statSync } from 'node:fs';
import { dirname, relative } from 'node:path';
import { propertiesOf } from '#protocol/base';
import type { Deployment } from '../deployment/deployment.ts';
import { serviceIn } from '../deployment/file/values.ts';
import type { Report } from '../report.ts';

/** Whether these extra keys for node.json name a webhook. */
const namesWebhook = ({ tenants }: Deployment['node']): boolean =>
  Array.isArray(tenants) && typeof propertiesOf(tenants[0])['eventsUrl'] === 'string';

const addKey = (key: string): string =>
  `Add "${key}: URL" to the deployment file, or "${key}: none" to go without.`;

/** Whether every user of this machine may read a file, as far as its own mode and that of its folder say. */
const isWorldReadable = (file: string): boolean =>
  (statSync(file).mode & 0o004) !== 0 && (statSync(dirname(file)).mode & 0o001) !== 0;

export function checkWebhookAndAlerts(
  report: Report,
  { file, webhook, alerts, node, sites }: Deployment,
): void {
  if ((serviceIn(webhook) || serviceIn(alerts) || namesWebhook(node)) && isWorldReadable(file))
    report.add(
      'warning',
      'file',
      'every user of this machine can read the secret URLs in the deployment file',
      `Run: chmod 600 ${relative('.', file)}`,
    );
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
