/**
 * Compares the revision that each machine reports as installed with the deployment file. It logs in to no machine.
 */
import { HttpClient } from '#platform/http';
import {
  INSTALLATION_PATH,
  type Installation,
  type InstallationPage,
  installationPage,
} from '#platform/installation';
import { decodeText } from '#protocol/api';
import { DAY_MS, isoSeconds } from '#protocol/base';
import { hostOf, isExample } from '../clients/https.ts';
import type { Deployment } from '../deployment/deployment.ts';
import type { Folder } from '../deployment/fleet-lineage/lineage.ts';
import { Generation } from '../deployment/generate.ts';
import { LOG_HOST, readAuthority } from '../deployment/layout.ts';
import { readPartners } from '../deployment/logged/partners.ts';
import { ownRevisions } from '../deployment/machines/inventory.ts';
import type { Revision } from '../deployment/machines/revisions.ts';
import type { Release } from '../deployment/release/release.ts';
import { describe, type Report } from '../report.ts';

const ANSWER_MS = 10_000;
/** The snapshot job and the publisher report daily. After this time, they have missed two reports. */
const REPORT_AGE_MAX_MS = 2.5 * DAY_MS;

/** A machine's installation page, or the reason why it could not be fetched. */
type Answer = InstallationPage | string;

async function ask(url: string, ca: string | undefined): Promise<Answer> {
  if (isExample(hostOf(url))) return 'it has a name for examples';
  await using client = new HttpClient({ tls: { ca }, timeoutMs: ANSWER_MS, proxy: true });
  try {
    const { status, body } = await client.read(`${url}${INSTALLATION_PATH}`);
    return status === 200 ? decodeText(installationPage, body.toString(), 'the answer') : `status ${status}`;
  } catch (error) {
    return describe(error);
  }
}

async function askNodes({ at, tls, sites }: Deployment): Promise<Map<string, Answer>> {
  const ca = tls.caFile && readAuthority(at(tls.caFile), 'tls.caFile');
  return new Map(await Promise.all(sites.map(async ({ name, url }) => [name, await ask(url, ca)] as const)));
}

export async function checkMachines(
  report: Report,
  folder: Folder & { readonly release: Release },
): Promise<void> {
  const { deployment } = folder;
  const revisions = ownRevisions(folder, new Generation(folder, { isPreview: true }).revisions);
  if (revisions.length === 0) return;

  const nodes = await askNodes(deployment);
  for (const revision of revisions) {
    const { name, kind } = revision.machine;
    if (kind === 'node') compareAnswer(report, revision, nodes.get(name) ?? '');
    else if (kind === LOG_HOST) {
      const { url, authority } = readPartners(deployment).witness;
      compareAnswer(report, revision, await ask(url, authority));
    } else {
      // A deployment of appliances installs no other machine at its setup, so one without an ssh address may not
      // exist yet.
      const isOptional = deployment.runtime === 'appliance' && revision.machine.ssh === undefined;
      compareReports(report, revision, [...nodes.values()], isOptional);
    }
  }
}

const subjectOf = ({ machine }: Revision): string => `files of ${machine.name}`;

function compareAnswer(report: Report, revision: Revision, answer: Answer): void {
  // Only warn: the checks of the fleet and of the log report a machine that is down.
  if (typeof answer === 'string') report.add('warning', subjectOf(revision), `not compared: ${answer}`);
  else compare(report, revision, answer.installed);
}

function compareReports(
  report: Report,
  revision: Revision,
  answers: readonly Answer[],
  isOptional: boolean,
): void {
  const pages = answers.filter((answer) => typeof answer !== 'string');
  if (pages.length === 0) return report.add('warning', subjectOf(revision), 'not compared: no node answers');
  const newest = pages
    .flatMap(({ reports }) => reports?.[revision.machine.kind] ?? [])
    .toSorted((a, b) => a.atMs - b.atMs)
    .at(-1);
  if (newest === undefined) {
    const { admin, name } = revision.machine;
    const next = `${admin} runs: holdfast deploy apply ${name}. If it is up to date, it reports at its next daily run.`;
    return report.add(
      isOptional ? 'warning' : 'error',
      subjectOf(revision),
      'no node has a report of it',
      next,
    );
  }
  if (Date.now() - newest.atMs < REPORT_AGE_MAX_MS) return compare(report, revision, newest);
  report.add(
    'error',
    subjectOf(revision),
    `it has not reported since ${isoSeconds(newest.atMs)}`,
    'Check that its machine and its timer run.',
  );
}

function compare(report: Report, revision: Revision, installed: Installation | undefined): void {
  const { id, machine, history, checksums, isWritten } = revision;
  const subject = subjectOf(revision);
  const install = `${machine.admin} runs: holdfast deploy apply ${machine.name}`;
  const next = isWritten ? install : `Run "holdfast deploy generate". Then ${install}`;
  if (installed === undefined) report.add('error', subject, 'it reports no installation', next);
  else if (!history.revisions.includes(installed.revision))
    report.add(
      'error',
      subject,
      `it has the revision ${installed.revision}, which this folder has not generated`,
      "Use the newest copy of the deployment's folder.",
    );
  else if (installed.revision !== id)
    report.add(
      'error',
      subject,
      `it has the revision ${installed.revision}, and the file describes ${id}`,
      next,
    );
  else if (installed.config !== checksums.get(machine.config.generated))
    report.add(
      'error',
      subject,
      `${machine.config.installed} was edited`,
      `Put the change into the deployment file. Then ${install} --discard-edits`,
    );
  else report.add('ok', subject, `revision ${id}`);
}
