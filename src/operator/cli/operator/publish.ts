import { Command, Option } from 'commander';
import { say } from '#platform/output';
import { readConfiguration } from '#platform/system';
import { proposalsSchema } from '#protocol/attestation';
import { fail, type Id } from '#protocol/base';
import { readOperatorConfig } from '../../config.ts';
import { DEPLOYMENT_FILE, readDeployment } from '../../deployment/file/read.ts';
import { reportInstallation } from '../../deployment/machines/reports.ts';
import type { OperatorContext } from '../../publish/context.ts';
import { type PublishOptions, publish, refresh } from '../../publish/publish.ts';
import { READMISSION_COST, type ReadmissionFlags } from '../../publish/readmission.ts';
import { recoverState } from '../../publish/recover-state.ts';
import { pinFromCards } from '../card-prompt.ts';
import { renewEvidence } from './evidence.ts';
import { publishFrom, type RunOptions, runPublishing, runWithCards } from './run-publishing.ts';

interface AbsenceOptions {
  readonly without?: readonly string[];
  readonly counting?: readonly string[];
}

interface ReadmissionOptions extends ReadmissionFlags {
  readonly readmit?: readonly string[];
  readonly endReadmission?: true;
  readonly fleet?: string;
  readonly restore?: string;
}

export const without = (): Option =>
  new Option(
    '--without <node...>',
    'nodes that are lost: the entry states that they do not sign it, now and until --counting',
  );
export const permitDroppedRelease = (): Option =>
  new Option('--permit-dropped-release', 'go back to a release that the log has stopped permitting');
export const readmissionFlags = (): Option[] => [
  new Option(
    '--again <number>',
    'begin a second readmission, after the active one with this number',
  ).argParser(Number),
  new Option('--force', 'readmit although the fleet is in service'),
];
const counting = (): Option => new Option('--counting <node...>', 'nodes that were lost and sign again');

export const absenceIn = (
  context: OperatorContext,
  { without: lost = [], counting: back = [] }: AbsenceOptions,
): { without: Id[]; counting: Id[] } => ({
  without: lost.map((name) => nodeNamed(context, name)),
  counting: back.map((name) => nodeNamed(context, name)),
});

const readmission = (
  context: OperatorContext,
  { readmit, endReadmission, fleet, restore }: ReadmissionOptions,
): PublishOptions => {
  if (restore !== undefined) return { restore: restoreIn(context, restore) };
  if (fleet !== undefined) return { endReadmission: [fleetNamed(context, fleet)] };
  if (endReadmission) return { endReadmission: context.fleets.map(({ id }) => id as Id) };
  return readmit === undefined ? {} : { readmit: readmit.map((name) => nodeNamed(context, name)) };
};

function restoreIn(context: OperatorContext, file: string): PublishOptions['restore'] {
  const [proposal] = readConfiguration(file, proposalsSchema).value;
  return proposal?.change.kind === 'restore'
    ? { ...proposal.change, fleet: fleetNamed(context, proposal.fleet) }
    : fail('configuration', `--restore: ${file} is not from "holdfast operator propose-restore"`);
}

interface PublishFlags extends Omit<RunOptions, 'config'>, AbsenceOptions, ReadmissionOptions {
  readonly config?: string;
  readonly file: string;
  readonly cards?: string;
  readonly renew?: true;
  readonly dropReleases?: true;
  readonly permitDroppedRelease?: true;
}

const CONFIG_HELP = "the operator's configuration (docs/reference/operator-configuration.md)";

function publishCommand(): Command {
  const command = new Command('publish')
    .description('publish the fleets in the log, countersign it, and hand the bundle to the nodes')
    .addOption(
      new Option('--file <file>', 'the deployment file; custodians type their cards at this terminal')
        .default(DEPLOYMENT_FILE)
        .conflicts('config'),
    )
    .option('--renew', 'publish a new entry even if nothing changed, to extend its validity')
    .option(
      '--drop-releases',
      'permit only the releases of the configuration, although a lost node may run another',
    )
    .addOption(permitDroppedRelease())
    .addOption(without())
    .addOption(counting())
    .option('--json', 'print JSON')
    .optionsGroup('Without a deployment file:')
    .option('--config <file>', CONFIG_HELP)
    .option(
      '--cards <folder>',
      'custodians type their cards at this terminal; the folder has the shares that those open',
    )
    .option('--readmit <node...>', 'as a last resort, let these nodes vote again')
    .option('--end-readmission', 'end the effect of an earlier --readmit')
    .option('--fleet <id>', 'the fleet whose readmission ends (default: all)')
    .addOption(
      new Option(
        '--restore <file>',
        'publish the restore from a snapshot that the witness has approved',
      ).conflicts(['readmit', 'endReadmission']),
    );
  for (const option of readmissionFlags()) command.addOption(option);
  return command
    .action(publishFleets)
    .addHelpText(
      'after',
      example(
        'holdfast operator publish',
        'holdfast operator publish --renew --without node-3',
        'holdfast operator publish --config /etc/holdfast/operator.json',
      ),
    );
}

function publishFleets(options: PublishFlags): Promise<void> {
  const { config, cards, readmit, endReadmission, again, force, dropReleases, permitDroppedRelease } =
    options;
  if (config === undefined && (readmit || endReadmission || options.restore || cards))
    fail(
      'configuration',
      'that option needs --config. With a deployment file, run "holdfast deploy readmit" or "holdfast deploy restore SNAPSHOT --dead NODE..."',
    );
  if (options.fleet !== undefined && !endReadmission)
    fail('configuration', '--fleet needs --end-readmission');
  if (readmit && endReadmission)
    say('warning: --end-readmission overrides --readmit, so no node is readmitted');
  else if (readmit) say(READMISSION_COST);

  const renew = options.renew ?? (readmit !== undefined || endReadmission);
  const flags = { renew, again, force, dropReleases, permitDroppedRelease };
  const work = (context: OperatorContext) =>
    publish(context, { ...flags, ...absenceIn(context, options), ...readmission(context, options) });
  if (config === undefined) return publishFrom(readDeployment(options.file), work, options);
  if (cards === undefined) return runPublishing({ ...options, config }, work);
  const wanted = cardsFor(config);
  return runWithCards({ ...options, config }, work, () => pinFromCards(wanted, [cards]));
}

export function publishCommands(): readonly Command[] {
  const command = (name: string, description: string): Command =>
    new Command(name)
      .description(description)
      .requiredOption('--config <file>', CONFIG_HELP)
      .option('--json', 'print JSON');
  return [
    publishCommand(),
    command(
      'refresh',
      'countersign the log again, and hand a bundle with fresh cosignatures to the nodes; run it daily from a timer',
    )
      .option('--evidence <folder>', 'also renew what "holdfast operator evidence" publishes there')
      .action(async (options: RunOptions & { evidence?: string }) => {
        await reportInstallation(options.config);
        await runPublishing(options, refresh);
        if (options.evidence !== undefined) await renewEvidence(options.evidence, options.config);
      })
      .addHelpText('after', example('holdfast operator refresh --config /etc/holdfast/operator.json --json')),
    command('recover-state', 'rebuild a lost or old stateDir from the log, and then do as "refresh"')
      .option(
        '--accept <digest...>',
        'entries that you have submitted, but not countersigned before the loss',
      )
      .action((options: RunOptions & { accept?: string[] }) =>
        runPublishing(options, async (context) => {
          await recoverState(context, options.accept ?? []);
          return refresh(context);
        }),
      )
      .addHelpText('after', example('holdfast operator recover-state --config operator.json')),
    command('retire', 'publish that a fleet is retiring: clients move their keys to an active fleet')
      .argument('<fleet>', 'the id of the fleet, or a prefix of it')
      .option(
        '--retired',
        'publish that its sealing keys are destroyed: nothing can be recovered from it any more',
      )
      .addOption(without())
      .addOption(counting())
      .action((fleet: string, options: RunOptions & AbsenceOptions & { retired?: true }) =>
        runPublishing(options, (context) => {
          const change = {
            fleet: fleetNamed(context, fleet),
            to: options.retired ? 'retired' : 'retiring',
          } as const;
          return publish(context, { change, ...absenceIn(context, options) });
        }),
      )
      .addHelpText(
        'after',
        example(
          'holdfast operator retire 3b4c2f6a --config operator.json',
          'holdfast operator retire 3b4c2f6a --retired --config operator.json',
        ),
      ),
  ];
}

/**
 * Returns the ceremony and token whose cards open the entry-signing key.
 * @throws `configuration` unless there is one such token, with custodians
 */
function cardsFor(file: string): { ceremony: string; token: string } {
  const [first, ...more] = readOperatorConfig(file).release;
  const custodians = first?.pin?.custodians;
  return first && custodians && more.length === 0
    ? { ceremony: custodians.ceremony, token: custodians.token ?? first.label }
    : fail('configuration', `--cards: "release" in ${file} must be one token whose PIN custodians give`);
}

const example = (...lines: readonly string[]): string =>
  `\nExamples:\n${lines.map((line) => `  ${line}`).join('\n')}`;

/**
 * Finds a fleet by the beginning of its id.
 * @throws `missing` unless exactly one matches
 */
function fleetNamed({ fleets }: OperatorContext, wanted: string): Id {
  return requireSingle(
    fleets.filter(({ id }) => id.startsWith(wanted)),
    'operator',
    wanted,
  );
}

/**
 * Finds a node by its name or the beginning of its id. Two fleets may have nodes of the same name: then only
 * the id works.
 * @throws `missing` unless exactly one matches
 */
function nodeNamed({ fleets }: OperatorContext, wanted: string): Id {
  const nodes = fleets.flatMap((fleet) => fleet.nodes);
  return requireSingle(
    nodes.filter(({ id, name }) => name === wanted || id.startsWith(wanted)),
    'node',
    wanted,
  );
}

function requireSingle(found: readonly { readonly id: unknown }[], what: string, wanted: string): Id {
  const [one] = found;
  if (one === undefined || found.length > 1)
    return fail(
      'missing',
      `${found.length === 0 ? 'no' : 'more than one'} ${what} of the configuration has this name`,
      { wanted },
    );
  return one.id as Id;
}
