/** `holdfast doctor`: finds configuration mistakes early, and lists the maintenance tasks with their deadlines. */

import { execFile, spawnSync } from 'node:child_process';
import { resolve } from 'node:path';
import { Command, Option } from 'commander';
import { EXIT, printJson, say } from '#platform/output';
import { readJson } from '#platform/system';
import { propertiesOf } from '#protocol/base';
import type { Deployment } from '../deployment/deployment.ts';
import { DEPLOYMENT_FILE } from '../deployment/file/read.ts';
import { checkCustodians, checkPlanned, checkVendors } from '../doctor/deployment.ts';
import { examine, kindOf } from '../doctor/doctor.ts';
import { PARTS, type Part } from '../doctor/host.ts';
import { groupsOption, readModuleUnit } from '../doctor/module-unit.ts';
import { type Finding, Report } from '../report.ts';
import { printReport } from './doctor-output.ts';
import { parseNodeUrl } from './operator/page.ts';

interface Options {
  readonly metrics?: ReadonlyMap<string, string>;
  readonly part?: Part;
  readonly release: string;
  readonly json?: true;
}

export function doctorCommand(): Command {
  return new Command('doctor')
    .description('Check a deployment, a host or a running fleet without a PIN, and list the duties')
    .argument(
      '[file]',
      'deployment file, node.json, operator.json, profile or Kubernetes manifest',
      DEPLOYMENT_FILE,
    )
    .option(
      '--metrics <node=url...>',
      'metrics listeners of a running fleet: they know details and spares',
      parseNodeUrl,
    )
    .addOption(new Option('--part <part>', 'on a host: check only this process, as this user').choices(PARTS))
    .option('--release <folder>', 'on a host: the installed release', '/opt/holdfast/current')
    .option('--json', 'print JSON')
    .action(async (file: string, { metrics = new Map(), part, release, json }: Options) => {
      const parts = part === undefined ? PARTS : [part];
      const report =
        part === undefined && hasServiceUsers(file)
          ? await asServiceUsers(resolve(file), resolve(release))
          : await examine(file, { metrics, parts, release });
      conclude(report, json);
    })
    .addHelpText(
      'after',
      `
It changes nothing, and exits with code 1 if it finds an error or a missed duty.

Examples:
  holdfast doctor                            # holdfast.yaml: before the ceremony, and of the running fleet after it
  holdfast doctor                            # in an admin's folder: the running fleet
  holdfast doctor /etc/holdfast/node.json    # a host, as root
  holdfast doctor profile.json --metrics node-1=http://10.0.1.5:9464/metrics`,
    );
}

/**
 * Checks a deployment before a ceremony, and prints the problems.
 * @param isFirst only the first ceremony gets all checks, because later ones may be urgent repairs
 * @returns whether there is no error
 */
export async function checkDeployment(deployment: Deployment, isFirst: boolean): Promise<boolean> {
  const report = new Report();
  if (isFirst) await checkPlanned(report, deployment);
  else for (const check of [checkCustodians, checkVendors]) check(report, deployment);
  const duties = report.duties.map(({ level, what, due, otherwise }): Finding => {
    return { level, subject: what, message: due === undefined ? otherwise : `after ${due}, ${otherwise}` };
  });
  for (const { level, subject, message } of [...report.findings, ...duties])
    if (level !== 'ok') say(`${level}: ${subject}: ${message}`);
  return report.errors === 0;
}

/** The users of the services, as in deploy/holdfast.sysusers.conf. */
const USERS: Readonly<Record<Part, string>> = { core: 'holdfast', server: 'holdfast-server' };

/**
 * Whether the checks can run as the services' users. As root they would pass where the services fail, because root
 * may read everything.
 */
function hasServiceUsers(file: string): boolean {
  try {
    const isSplit = kindOf(file) === 'host' && propertiesOf(readJson(file))['core'] !== undefined;
    return isSplit && process.getuid?.() === 0 && spawnSync('id', Object.values(USERS)).status === 0;
  } catch {
    // Ignore an invalid file here, because the checks report what is wrong with it.
    return false;
  }
}

async function asServiceUsers(file: string, release: string): Promise<Report> {
  const report = new Report();
  for (const part of PARTS) {
    const user = USERS[part];
    const self = [process.execPath, ...process.execArgv, ...process.argv.slice(1, 2)];
    const args = [...self, 'doctor', file, '--part', part, '--release', release, '--json'];
    const [out, err] = await new Promise<readonly [string, string]>((done) => {
      const { environment = {}, groups = [] } = part === 'core' ? readModuleUnit() : {};
      const ids = [`--reuid=${user}`, `--regid=${user}`, groupsOption(user, groups)];
      execFile(
        'setpriv',
        [...ids, ...args],
        { cwd: '/', env: { ...environment, ...process.env } },
        (error, stdout, stderr) => done([stdout, stderr || `${error}`]),
      );
    });
    addPart(report, part, out, err);
  }
  return report;
}

/**
 * Adds the findings for one process (core or server) to the report.
 * @param out the JSON that `--part` printed
 */
function addPart(report: Report, part: Part, out: string, err: string): void {
  const user = USERS[part];
  if (!out.startsWith('{'))
    return report.add('error', part, `the checks do not run as ${user}: ${err.trim().slice(0, 500)}`);
  const { findings, duties } = JSON.parse(out) as Report;
  for (const { level, subject, message, next } of findings)
    report.add(level, subject, message.replace('this user', `the user ${user}`), next);
  report.duties.push(...duties);
}

/** Prints the findings for the core and the server of an appliance. */
export function showParts(outputs: readonly string[]): void {
  const report = new Report();
  for (const [i, part] of PARTS.entries()) addPart(report, part, outputs[i] ?? '', 'see its logs');
  conclude(report);
}

/** Prints the report, and sets the exit code. */
export function conclude(report: Report, asJson = false): void {
  const { findings, duties, errors } = report;
  if (asJson) printJson({ findings, duties });
  else printReport(report);
  if (errors > 0) process.exitCode = EXIT.failure;
}
