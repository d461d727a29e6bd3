/** Compares the revision that each machine reports as installed with the expected one. It logs in to no machine. */
import { type Installation, newestReport, REPORT_AGE_MAX_MS } from '#platform/installation';
import { isoSeconds } from '#protocol/base';
import { fetchInstallation, type InstallationAnswer } from '../clients/installation.ts';
import { LOG_HOST } from '../deployment/layout.ts';
import type { ExpectedMachine, ExpectedMachines } from '../deployment/machines/fleet-view.ts';
import type { Report } from '../report.ts';

/**
 * Checks all machines.
 * @param ifOutdated the advice if a machine has a revision that this folder does not know
 * @returns whether this folder knows the revision of each machine that has reported one
 */
export async function checkMachines(
  report: Report,
  { ca, nodes, log, machines }: ExpectedMachines,
  ifOutdated: string,
): Promise<boolean> {
  if (machines.length === 0) return true;
  const answers = new Map(
    await Promise.all(nodes.map(async ({ name, url }) => [name, await fetchInstallation(url, ca)] as const)),
  );
  if (log !== undefined) answers.set(LOG_HOST, await fetchInstallation(log.url, log.ca));

  let isCurrent = true;
  for (const machine of machines) {
    const installed =
      machine.kind === 'node' || machine.kind === LOG_HOST
        ? ownAnswer(report, machine, answers.get(machine.name) ?? '')
        : reportedAnswer(
            report,
            machine,
            nodes.flatMap(({ name }) => answers.get(name) ?? []),
          );
    if (installed === undefined) continue;
    if (machine.revisions.includes(installed.revision)) {
      compare(report, machine, installed);
      continue;
    }
    isCurrent = false;
    const message = `it has the revision ${installed.revision}, which this folder has not generated`;
    report.add('error', subjectOf(machine), message, ifOutdated);
  }
  return isCurrent;
}

const subjectOf = ({ name }: ExpectedMachine): string => `files of ${name}`;
const applyStep = ({ admin, name }: ExpectedMachine): string =>
  `${admin} runs: holdfast deploy apply ${name}`;
const installSteps = (machine: ExpectedMachine): string =>
  machine.isWritten ? applyStep(machine) : `Run "holdfast deploy generate". Then ${applyStep(machine)}`;

/** Returns what a machine says it has installed, or reports why that is unknown. */
function ownAnswer(
  report: Report,
  machine: ExpectedMachine,
  answer: InstallationAnswer,
): Installation | undefined {
  if (typeof answer === 'string') {
    // Only warn: the checks of the fleet and of the log report a machine that is down.
    report.add('warning', subjectOf(machine), `not compared: ${answer}`);
    return undefined;
  }
  if (answer.installed === undefined)
    report.add('error', subjectOf(machine), 'it reports no installation', installSteps(machine));
  return answer.installed;
}

/** Returns what a machine without a port has last told the nodes, or reports why that is unknown. */
function reportedAnswer(
  report: Report,
  machine: ExpectedMachine,
  answers: readonly InstallationAnswer[],
): Installation | undefined {
  const subject = subjectOf(machine);
  const pages = answers.filter((answer) => typeof answer !== 'string');
  const newest = newestReport(pages, machine.kind);
  if (newest !== undefined && Date.now() - newest.atMs < REPORT_AGE_MAX_MS) return newest;

  if (pages.length === 0) report.add('warning', subject, 'not compared: no node answers');
  else if (newest === undefined) {
    report.add(
      machine.isOptional ? 'warning' : 'error',
      subject,
      'no node has a report of it',
      applyStep(machine),
    );
  } else {
    const message = `it has not reported since ${isoSeconds(newest.atMs)}`;
    report.add('error', subject, message, `Check that its machine runs. Then ${applyStep(machine)}`);
  }
  return undefined;
}

function compare(report: Report, machine: ExpectedMachine, installed: Installation): void {
  const subject = subjectOf(machine);
  const expected = machine.revisions.at(-1);
  if (installed.revision !== expected) {
    const message = `it has the revision ${installed.revision}, and the file describes ${expected}`;
    report.add('error', subject, message, installSteps(machine));
  } else if (installed.config !== machine.config.checksum) {
    const next = `Put the change into the deployment file. Then ${applyStep(machine)} --discard-edits`;
    report.add('error', subject, `${machine.config.path} was edited`, next);
  } else report.add('ok', subject, `revision ${expected}`);
}
