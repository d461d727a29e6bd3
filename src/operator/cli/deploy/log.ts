/** `holdfast deploy log`: makes the keys of a log that the operator runs, and prints the request to its witnesses. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { print, say } from '#platform/output';
import { fail } from '#protocol/base';
import { formatNote } from '#protocol/notes';
import { OPERATOR_RUNS_LOG } from '#transparency/evidence';
import { checkpointsOf, ownLogPaths, restoreOwnLog, setUpOwnLog } from '#transparency/witness';
import type { Deployment } from '../../deployment/deployment.ts';
import { DEPLOYMENT_FILE, readDeployment } from '../../deployment/file/read.ts';
import { LOG_HOST, LOG_KEYS, OPERATOR, shownPath, withDeploymentLock } from '../../deployment/layout.ts';
import { type OwnLog, readOwnLog } from '../../deployment/logged/partners.ts';
import { signedRoots } from '../../deployment/logged/roots.ts';
import { rebuildLog } from '../../publish/rebuild-log.ts';
import { OperatorState } from '../../publish/state.ts';
import { load, writeFiles } from './steps.ts';

/** The rate limit to request from a witness. The log asks about five times a day, and once more for each entry. */
const REQUESTS_PER_DAY = 48;

export function logCommand(): Command {
  return new Command('log')
    .description(
      'if you run the log yourself: make its keys, and print the request that public witnesses ask for',
    )
    .option('--file <file>', 'the deployment file', DEPLOYMENT_FILE)
    .option(
      '--rebuild <state>',
      "the log's host is lost: put the entries from this copy of the publisher's state into log-host",
    )
    .action(setUpLog);
}

async function setUpLog({
  file,
  rebuild,
}: {
  readonly file: string;
  readonly rebuild?: string;
}): Promise<void> {
  const deployment = readDeployment(file);
  const log =
    (deployment.level === 'logged' ? deployment.logged?.log : undefined) ??
    fail('configuration', `${file}: set "level: logged", and give "logged.log" its "url" and "contact"`);
  const folder = deployment.at(LOG_KEYS);
  if (signedRoots(deployment).length > 0 && !existsSync(ownLogPaths(folder, log.url).offer))
    fail(
      'missing',
      `the roots name a log already, and its keys are not in ${folder}. If you run it, restore that folder from a copy`,
    );
  await withDeploymentLock(deployment, () => setUpOwnLog(folder, log.url, log.operatorPort));
  if (rebuild !== undefined) return rebuildHost(deployment, log, rebuild);

  say(
    `${OPERATOR_RUNS_LOG}\n\nSend these lines to the witness network, or to each witness that you choose:\n`,
  );
  print(`vkey ${readOwnLog(deployment, log).log.vkey}`);
  print(`qpd ${REQUESTS_PER_DAY}`);
  print(`contact ${log.contact}`);
  say(
    `\nWitnesses keep this key for good, so renew your encrypted copies of this folder now: ${shownPath(deployment, LOG_KEYS)} is secret.`,
  );
  say('When three have agreed, name them in logged.cosigners, and run: holdfast deploy root');
}

/**
 * Rebuilds a lost log from the state folders of the operator and the publisher. Both keep each entry that they have
 * submitted or adopted, and the largest checkpoint that the log has signed for them.
 */
async function rebuildHost(deployment: Deployment, { url }: OwnLog, publisherState: string): Promise<void> {
  const root =
    signedRoots(deployment).at(-1) ?? fail('missing', 'there is no root yet, and so no log to rebuild');
  if (!existsSync(join(publisherState, 'submitted')))
    fail('path', `--rebuild: ${publisherState} is not the state of a machine that has published`);
  const states = [publisherState, deployment.at(`${OPERATOR}/state`)].map(
    (folder) => new OperatorState(folder),
  );
  const seen = checkpointsOf(
    root,
    states.map((state) => state.seen(root.log)),
  );
  const [largest = fail('missing', `${publisherState} has no checkpoint of this log`)] = seen.sort(
    (a, b) => b.size - a.size,
  );
  const entries = await rebuildLog([...new Set(states.flatMap((state) => state.allSubmitted))], largest);
  const log = { checkpoint: formatNote(largest.note), entries };
  await withDeploymentLock(deployment, () => restoreOwnLog(deployment.at(LOG_KEYS), url, root, log));
  await writeFiles(await load(deployment));
  print(`Entries in the rebuilt log: ${largest.size}. Make sure that the old host never runs again.`);
  print(`Then install the new host: holdfast deploy apply ${LOG_HOST}`);
}
