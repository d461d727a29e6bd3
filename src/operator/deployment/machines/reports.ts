/**
 * Lets the snapshot job and the publisher report their installed revision to the nodes, from which `holdfast
 * doctor` reads it. Neither machine listens on a port, so it cannot be asked directly.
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

/** Generates report-to.json, which lists the nodes that a machine reports to, for that machine's folder `etc`. */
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
 * Reports the installation that an installer has recorded beside a configuration file, if any. Failures are
 * ignored: they must not stop the machine's work, and `doctor` notices a missing report.
 */
export async function reportInstallation(configFile: string): Promise<void> {
  const file = join(dirname(configFile), REPORT_FILE);
  const installed = readInstallation(configFile);
  if (installed === undefined || !existsSync(file)) return;
  const nodes = readConfiguration(file, recipients).value.filter(({ url }) => !isExample(hostOf(url)));
  await Promise.allSettled(
    nodes.map(async ({ url, ca, secret }) => {
      await using client = new HttpClient({ tls: { ca }, timeoutMs: ANSWER_MS, proxy: true });
      const headers = { authorization: `Bearer ${secret}`, 'content-type': 'application/json' };
      await client.read(url, { method: 'POST', headers, body: JSON.stringify(installed) });
    }),
  );
}
