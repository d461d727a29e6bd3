/** Runs the daily snapshot, then checks the fleet, and reports both to the operator's address for alerts. */
import { EXIT, print, say } from '#platform/output';
import { readAuthorities, readConfiguration } from '#platform/system';
import { ping } from '../clients/ping.ts';
import { findProblems, type Problems } from '../doctor/daily-check.ts';
import { type JobConfig, jobConfig, shortFleetId } from '../fleet-snapshots/job/config.ts';
import { endpointsOf, type JobSettings } from '../fleet-snapshots/job/nodes.ts';
import { describe } from '../report.ts';

type Alerts = NonNullable<JobConfig['alerts']>;

/**
 * Runs the daily job. A problem with the fleet does not fail it, because a failed job is repeated each hour, and
 * would fill the snapshot store.
 * @param takeSnapshot returns whether the snapshot can restore every key
 */
export async function runDaily(file: string, takeSnapshot: () => Promise<boolean>): Promise<void> {
  const { value: config, at } = readConfiguration(file, jobConfig);
  const problems: string[] = [];
  try {
    if (!(await takeSnapshot())) problems.push("snapshot: it is incomplete. Read the job's log.");
  } catch (error) {
    problems.push(`snapshot: ${describe(error)}`);
    throw error;
  } finally {
    if (config.alerts) await checkAndReport({ ...config, at }, config.alerts, problems);
  }
}

async function checkAndReport(
  settings: JobSettings,
  alerts: Alerts,
  known: readonly string[],
): Promise<void> {
  const { faults, duties } = await check(settings, alerts).catch(
    (error: unknown): Problems => ({ faults: [`check: ${describe(error)}`], duties: [] }),
  );
  const found = [...faults, ...duties];
  for (const problem of found) say(`warning: ${problem}`);
  const problems = [...known, ...found];
  const hasFailed = problems.length > 0;
  const summary = `The fleet ${shortFleetId(settings.fleet)} ${hasFailed ? 'needs attention' : 'is in order'}.`;
  try {
    const ca = alerts.caFile && readAuthorities(settings.at(alerts.caFile), 'alerts.caFile');
    const service = { url: alerts.url, ca };
    // The alerting service notifies only when the status changes, and a due maintenance task may have kept it at
    // failure. So report a success first, which makes the fault raise a new alert.
    if (duties.length > 0 && problems.length > duties.length)
      await ping(service, false, 'A failure follows. This ping makes sure that you are alerted.').catch(
        () => undefined,
      );
    await ping(service, hasFailed, [summary, ...problems].join('\n'));
    print(`Reported to ${new URL(alerts.url).host}: ${summary}`);
  } catch (error) {
    say(`warning: the report did not reach the address in "alerts": ${describe(error)}`);
    process.exitCode = EXIT.incomplete;
  }
}

async function check(settings: JobSettings, { names, rootFile, entryFile }: Alerts): Promise<Problems> {
  const { at, caFile } = settings;
  return findProblems({
    entryFile: at(entryFile),
    rootFile: rootFile && at(rootFile),
    caFile: caFile && at(caFile),
    endpoints: new Map(endpointsOf(settings).map((endpoint, i) => [names[i] ?? endpoint.url, endpoint])),
  });
}
