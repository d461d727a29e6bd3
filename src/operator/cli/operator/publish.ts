/**
 * `holdfast operator publish`, `refresh` and `retire`: publish the keys of an operator's fleets, so that
 * clients learn them over the air (docs/spec/transparency.md). Each can be interrupted anywhere and run again.
 */
import { mkdirSync } from 'node:fs';
import { Command, Option } from 'commander';
import { useFilesBeside } from '#hsm/config';
import { withFolderLock } from '#platform/deployment';
import { print, printJson, say, stderrLogger } from '#platform/output';
import { readConfiguration } from '#platform/system';
import { proposalsSchema } from '#protocol/attestation';
import { fail, type Id, type Secret } from '#protocol/base';
import { renameMembers } from '#protocol/schema';
import { readOperatorConfig } from '../../config.ts';
import type { OperatorContext, Progress } from '../../publish/context.ts';
import { type ContextDependencies, withContext } from '../../publish/open-context.ts';
import { type PublishOptions, type PublishResult, publish, refresh } from '../../publish/publish.ts';
import { recoverState } from '../../publish/recover-state.ts';
import { pinFromCards } from '../card-prompt.ts';
import { renewEvidence } from './evidence.ts';

interface AbsenceOptions {
  readonly without?: readonly string[];
  readonly counting?: readonly string[];
}

interface ReadmissionOptions {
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

interface Options {
  readonly config: string;
  readonly json?: true;
}

export function publishCommands(): readonly Command[] {
  const command = (name: string, description: string): Command =>
    new Command(name)
      .description(description)
      .requiredOption(
        '--config <file>',
        "the operator's configuration (docs/reference/operator-configuration.md)",
      )
      .option('--json', 'print JSON');
  return [
    command(
      'publish',
      'publish the fleets of the configuration in the log, countersign it, and hand the bundle to the nodes',
    )
      .option('--renew', 'publish a new entry even if nothing changed, to extend its validity')
      .option(
        '--drop-releases',
        'permit only the releases of the configuration, although a lost node may run another',
      )
      .option(
        '--cards <folder>',
        'custodians type their cards at this terminal; the folder has the shares that those open',
      )
      .addOption(without())
      .addOption(counting())
      .option(
        '--readmit <node...>',
        'let these nodes vote again, although they are in quarantine or too few vouch for them; allows up to three extra guesses at each passcode',
      )
      .option('--end-readmission', 'end the effect of an earlier --readmit')
      .option('--fleet <id>', 'the fleet whose readmission ends (default: all)')
      .addOption(
        new Option(
          '--restore <file>',
          'publish the restore from a snapshot that the witness has approved',
        ).conflicts(['readmit', 'endReadmission']),
      )
      .action(
        (
          options: Options &
            AbsenceOptions &
            ReadmissionOptions & { renew?: true; cards?: string; dropReleases?: true },
        ) => {
          if (options.fleet !== undefined && !options.endReadmission)
            fail('configuration', '--fleet needs --end-readmission');
          if (options.readmit !== undefined && options.endReadmission)
            say('warning: --end-readmission overrides --readmit, so no node is readmitted');
          const renew = options.renew ?? (options.readmit !== undefined || options.endReadmission);
          const work = (context: OperatorContext) =>
            publish(context, {
              renew,
              dropReleases: options.dropReleases,
              ...absenceIn(context, options),
              ...readmission(context, options),
            });
          if (options.cards === undefined) return runPublishing(options, work);
          const [wanted, folders] = [cardsFor(options.config), [options.cards]];
          return runWithCards(options, work, () => pinFromCards(wanted, folders));
        },
      )
      .addHelpText(
        'after',
        example(
          'holdfast operator publish --config /etc/holdfast/operator.json',
          'holdfast operator publish --renew --without node-3 --config operator.json',
          'holdfast operator publish --without node-3 --readmit node-1 node-2 --config operator.json',
        ),
      ),
    command(
      'refresh',
      'countersign the log again, and hand a bundle with fresh cosignatures to the nodes; run it daily from a timer',
    )
      .option('--evidence <folder>', 'also renew what "holdfast operator evidence" publishes there')
      .action(async (options: Options & { evidence?: string }) => {
        await runPublishing(options, refresh);
        if (options.evidence !== undefined) await renewEvidence(options.evidence, options.config);
      })
      .addHelpText('after', example('holdfast operator refresh --config /etc/holdfast/operator.json --json')),
    command('recover-state', 'rebuild a lost or old stateDir from the log, and then do as "refresh"')
      .option(
        '--accept <digest...>',
        'entries that you have submitted, but not countersigned before the loss',
      )
      .action((options: Options & { accept?: string[] }) =>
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
      .action((fleet: string, options: Options & AbsenceOptions & { retired?: true }) =>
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

class CardsNeeded extends Error {}

/**
 * Tries without cards first, so that they are asked for only if there is a new and valid entry. The operator's state is
 * not locked while custodians are awaited, because the timer needs it.
 */
export async function runWithCards(
  options: Options,
  work: (context: OperatorContext) => Promise<PublishResult>,
  askCards: () => Promise<Secret<string>>,
): Promise<void> {
  try {
    await runPublishing(options, work, () => {
      throw new CardsNeeded();
    });
  } catch (error) {
    if (!(error instanceof CardsNeeded)) throw error;
    const pin = await askCards();
    await runPublishing(options, work, () => pin);
  }
}

const example = (...lines: readonly string[]): string =>
  `\nExamples:\n${lines.map((line) => `  ${line}`).join('\n')}`;

export async function runPublishing(
  { config: file, json }: Options,
  work: (context: OperatorContext) => Promise<PublishResult>,
  releasePin?: ContextDependencies['releasePin'],
): Promise<void> {
  useFilesBeside(file);
  const config = readOperatorConfig(file);
  mkdirSync(config.stateDir, { recursive: true, mode: 0o700 });
  const report = ({ message }: Progress) => say(message);
  const published = await withFolderLock(config.stateDir, () =>
    withContext(config, { report, logger: stderrLogger(), releasePin }, work),
  );
  for (const warning of published.warnings) say(`warning: ${warning}`);
  if (json) return printJson(renameMembers({ unreachable: 'silent' }, published));
  const { sequence, entry, bundle, size, admitted, serving, unreachable, validUntil } = published;
  print(`${admitted ? 'Published' : 'Handed out again:'} entry ${sequence} of ${size}: ${entry}`);
  print(`Bundle:  ${bundle}`);
  print(`Valid until ${validUntil}`);
  print(`Served by ${serving.join(', ')}`);
  for (const { node, why } of unreachable)
    say(`note: ${node} will get the bundle from the other nodes: ${why}`);
}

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
