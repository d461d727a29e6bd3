/**
 * Lets the snapshot job and the publisher tell the nodes what is installed on their machines, where `holdfast doctor`
 * reads it. Neither machine listens on a port.
 */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { HttpClient } from '#platform/http';
import {
  checksumOf,
  INSTALLATION_PATH,
  type ReportingMachine,
  readInstallation,
  reportSecret,
} from '#platform/installation';
import { readConfiguration, readSecret } from '#platform/system';
import { jsonText } from '#protocol/base';
import * as v from '#protocol/schema';
import { hostOf, isExample } from '../../clients/https.ts';
import type { Deployment } from '../deployment.ts';
import { type Files, readAuthority } from '../layout.ts';
import { secretFileOf } from '../snapshots/secrets.ts';

const REPORT_FILE = 'report-to.json';
const ANSWER_MS = 10_000;

const recipients = v.array(v.object({ url: v.string(), ca: v.optional(v.string()), secret: v.string() }));

/** Generates the file that names the nodes of these deployments, for the folder `etc` of a machine. */
export function reportFile(machine: ReportingMachine, deployments: readonly Deployment[]): Files {
  const nodes = deployments.flatMap((deployment) => {
    const { at, tls, sites } = deployment;
    return sites
      .filter((site) => existsSync(secretFileOf(deployment, site)))
      .map((site) => ({
        url: `${site.url}${INSTALLATION_PATH}/${machine}`,
        ca: tls.caFile && readAuthority(at(tls.caFile), 'tls.caFile'),
        secret: reportSecret(
          checksumOf(readSecret(secretFileOf(deployment, site), 'the snapshot secret')),
          machine,
        ),
      }));
  });
  return { [REPORT_FILE]: jsonText(nodes) };
}

/**
 * Reports the installation beside a configuration file, if an installer has made it. A report that no node takes must
 * not stop the machine's work, and `doctor` notices that it is missing.
 */
export async function reportInstallation(configFile: string): Promise<void> {
  const file = join(dirname(configFile), REPORT_FILE);
  const installed = readInstallation(configFile);
  if (installed === undefined || !existsSync(file)) return;
  const nodes = readConfiguration(file, recipients).value.filter(({ url }) => !isExample(hostOf(url)));
  await Promise.allSettled(
    nodes.map(({ url, ca, secret }) => {
      const client = new HttpClient({ tls: { ca }, timeoutMs: ANSWER_MS, proxy: true });
      const headers = { authorization: `Bearer ${secret}`, 'content-type': 'application/json' };
      return client
        .read(url, { method: 'POST', headers, body: JSON.stringify(installed) })
        .finally(() => client.close());
    }),
  );
}
