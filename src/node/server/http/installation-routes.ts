/**
 * Tells `holdfast doctor` and `holdfast deploy apply` what is installed on this host. It also keeps what the snapshot
 * job and the publisher last reported about themselves. Reading needs no secret, because each admin asks all nodes.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Express } from 'express';
import {
  checksumOf,
  INSTALLATION_PATH,
  type InstallationPage,
  installation,
  installationReports,
  isInstalling,
  REPORTING_MACHINES,
  readInstallation,
  reportSecret,
} from '#platform/installation';
import { jsonBody } from '#platform/server';
import { writeAtomically } from '#platform/system';
import { decodeJson, decodeText } from '#protocol/api';
import { fail, jsonText } from '#protocol/base';
import { tryVerify } from '#protocol/statements';
import { recordRelease } from './release-history.ts';

const REPORT_BYTES_MAX = 1024;

export interface InstallationRoutes {
  readonly configFile: string;
  readonly dataDir: string;
  readonly measurement: string;
  readonly secretDigest: string | undefined;
}

export function addInstallationRoutes(
  app: Express,
  { configFile, dataDir, measurement, secretDigest }: InstallationRoutes,
): void {
  const file = join(dataDir, 'installations.json');
  const saved = existsSync(file) ? readFileSync(file, 'utf8') : '{}';
  // Ignore a damaged file. The next reports replace it.
  const reports = { ...tryVerify(() => decodeText(installationReports, saved, file)) };
  const releases = recordRelease(dataDir, measurement);

  app.get(INSTALLATION_PATH, (_, response) => {
    const installed = readInstallation(configFile);
    const page: InstallationPage = {
      ...(installed && { installed }),
      isInstalling: isInstalling(configFile),
      reports,
      releases,
    };
    response.json(page);
  });

  if (secretDigest === undefined) return;
  for (const machine of REPORTING_MACHINES) {
    // Compare digests, so that the time of the comparison says nothing about the secret.
    const expected = checksumOf(`Bearer ${reportSecret(secretDigest, machine)}`);
    app.post(
      `${INSTALLATION_PATH}/${machine}`,
      ...jsonBody(REPORT_BYTES_MAX),
      ({ headers, body }, response) => {
        if (checksumOf(headers.authorization ?? '') !== expected)
          fail('not-allowed', `this node does not accept the secret of ${machine}: install both again`);
        reports[machine] = { ...decodeJson(installation, body, 'the body'), atMs: Date.now() };
        writeAtomically(file, jsonText(reports));
        response.json({});
      },
    );
  }
}
