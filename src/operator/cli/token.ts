/**
 * `holdfast token check`: finds out whether a node can run with a security module, by trying it with
 * temporary objects, and which keys and counters of a node it holds.
 */

import { writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { Command, Option } from 'commander';
import { type PinLocation, readPinAtOnce, useSoftHsmBeside } from '#hsm/config';
import {
  type Contents,
  checkHsm,
  drillSpare,
  type Finding,
  type HsmReport,
  inspectTestNode,
  tryInspect,
} from '#hsm/provisioning';
import { isUnknown, type OpenConfig } from '#hsm/token';
import { readConfig } from '#node/config';
import { EXIT, jsonOf, print, printJson, say } from '#platform/output';
import { askFor } from '#platform/prompts';
import { type Cell, printTable } from '#platform/table';
import { fail, Secret } from '#protocol/base';
import { pinFromCards } from './card-prompt.ts';
import { type DrillOptions, endDrill, receiptOption } from './drill-result.ts';

interface Options {
  readonly config?: string;
  readonly module?: string;
  readonly initString?: string;
  readonly label?: string;
  readonly serial?: string;
  readonly slot?: number;
  readonly pinFile?: string;
  readonly pinFd?: number;
  readonly cards?: string;
  readonly ceremony?: string;
  readonly profile?: string;
  readonly full?: string;
  readonly tryWrongPin?: true;
  readonly json?: true;
}

export function tokenCommands(): Command {
  const group = new Command('token').description('Test a security module');
  group
    .command('check')
    .description('test whether a node can run with a security module; then list the keys and counters in it')
    .option('--config <file>', 'the token that the configuration of a node names')
    .option('--module <path>', 'the PKCS#11 module, instead of --config')
    .option('--init-string <text>', 'initialisation string, if the module needs one')
    .option('--label <label>', 'select the token by its label')
    .option('--serial <number>', 'select the token by its serial number')
    .option(
      '--slot <n>',
      'select the token by its slot; if there is only one token, you need not select it',
      Number,
    )
    .option('--pin-file <file>', "file with the user's PIN in its first line")
    .option('--pin-fd <n>', 'file descriptor to read the PIN from (default: ask for it)', Number)
    .option('--profile <name>', 'use this profile instead of detecting the HSM (src/hsm/pkcs11/profiles.ts)')
    .option(
      '--full <file>',
      'run more tests on an empty token, which may take an hour, and write a report for us into this new file',
    )
    .option('--try-wrong-pin', 'also try one wrong PIN, between two logins with the right one')
    .option('--json', 'print JSON')
    .action(async (options: Options, command: Command) => {
      if ((options.config === undefined) === (options.module === undefined))
        command.error('error: expected either --config or --module');
      warnOfSpy();
      const config = await openConfigOf(options);
      const hsm = await checkHsm({
        ...config,
        full: options.full !== undefined,
        triesWrongPin: options.tryWrongPin === true,
      });
      const identified = { ...config, serial: hsm.serial, label: hsm.label };
      if (options.full !== undefined)
        writeReport(options.full, {
          ...hsm,
          ...(hsm.verdict.suitable && (await inspectTestNode(identified))),
        });
      const contents = await tryInspect(identified);
      if (options.json) printJson({ ...hsm, ...('found' in contents ? contents.found : contents) });
      else show(hsm, contents);
      if (!hsm.verdict.suitable || problems(contents, options.config !== undefined) > 0)
        process.exitCode = EXIT.failure;
    });
  group.addCommand(drill());
  return group.addHelpText(
    'after',
    `
"check" starts a node's token with temporary keys and counters, deposits, guesses, restarts, and removes them. On the token
of a node it uses that node's keys and only reads its counters, so the node may be running. A SoftHSM is found through softhsm2.conf beside the PIN file, or else through SOFTHSM2_CONF. Exits with code 1
when a node could not start with this token.

Examples:
  holdfast token check --config .holdfast/node-1/node.json
  holdfast token check --module /usr/lib/softhsm/libsofthsm2.so --label node-1 --pin-file .holdfast/node-1/pin
  holdfast token check --module /usr/safenet/lunaclient/lib/libCryptoki2_64.so --serial 1234567890123`,
  );
}

function drill(): Command {
  return new Command('drill')
    .description(
      "prove that a spare token opens its site's shares; it evaluates no guess and changes nothing",
    )
    .argument('<file>', 'from "holdfast operator snapshot", or from "holdfast node export-copies"')
    .requiredOption('--module <path>', 'the PKCS#11 module of the spare')
    .option('--init-string <text>', 'initialisation string, if the module needs one')
    .option('--label <label>', 'select the token by its label')
    .option('--serial <number>', 'select the token by its serial number')
    .option('--pin-file <file>', "file with the user's PIN in its first line")
    .option('--pin-fd <n>', 'file descriptor to read the PIN from (default: ask for it)', Number)
    .addOption(
      new Option(
        '--cards <token>',
        'in place of a PIN: custodians type their cards for this token, such as node-1-spare-1',
      ).conflicts(['pinFile', 'pinFd']),
    )
    .option('--ceremony <name>', 'with --cards: the name on them')
    .option('--profile <name>', 'use this profile instead of detecting the HSM')
    .option('--json', 'print JSON')
    .addOption(receiptOption())
    .action(async (file: string, options: Options & DrillOptions) => {
      warnOfSpy();
      const records = await open(file);
      const config = await openConfigOf(options);
      const result = await drillSpare(config, records.readLines());
      endDrill(result, file, options);
    })
    .addHelpText(
      'after',
      '\nExits with code 1 unless all shares open.\n\nExample:\n  holdfast token drill copies.jsonl --module /usr/lib/softhsm/libsofthsm2.so --label node-1-spare',
    );
}

/** Writes the check's report. It holds no PIN and no key, but does hold the token's serial number. */
function writeReport(file: string, report: object): void {
  const host = {
    node: process.version,
    platform: `${process.platform} ${process.arch}`,
    at: new Date().toISOString(),
  };
  writeFileSync(file, jsonOf({ host, ...report }), { flag: 'wx' });
  say(`The report is in ${file}. Read it, and send it to us in an issue (docs/operate/hsm.md).`);
}

/**
 * Warns if OpenSC's spy module is in use, because it logs every call, including PINs and shares that are not
 * wrapped yet.
 */
function warnOfSpy(): void {
  const spyOutput = process.env['PKCS11SPY_OUTPUT'];
  if (process.env['PKCS11SPY'] !== undefined)
    say(
      `warning: PKCS11SPY is set: ${spyOutput ?? 'its output'} will hold the PIN and whatever is read. Use no PIN that is in use, and destroy that output.`,
    );
}

async function openConfigOf({ config, cards, ceremony, ...options }: Options): Promise<OpenConfig> {
  const place = config === undefined ? options : readConfig(config).token;
  const {
    module = '',
    label = place.serial ? undefined : cards,
    serial,
    initString,
    profile,
    pinFile,
  } = place;
  useSoftHsmBeside(pinFile);
  const pin =
    cards === undefined
      ? await pinFrom(options.pinFd, place, label ?? 'the token')
      : await pinFromCards({
          token: cards,
          ceremony:
            ceremony ??
            fail(
              'configuration',
              '--cards needs --ceremony. With a deployment file, run "holdfast deploy drill"',
            ),
        });
  return { module, label, serial, slot: options.slot, initString, profile, pin };
}

async function pinFrom(
  fd: number | undefined,
  place: Pick<PinLocation, 'pinFile' | 'pin'>,
  label: string,
): Promise<Secret<string>> {
  if (fd !== undefined) return readPinAtOnce({ label, pin: { fd } });
  if (place.pinFile !== undefined || place.pin !== undefined) return readPinAtOnce({ label, ...place });
  return new Secret(await askFor(`PIN of ${label}`, undefined, '--pin-file or --pin-fd')());
}

/** Counts the problems that would keep a node from starting. A token without any node key is simply new. */
function problems(contents: Finding<Contents>, needed: boolean): number {
  if ('problem' in contents) return 1;
  const { keys, counters } = contents.found;
  const findings = [counters, ...Object.values(keys)];
  const found = findings.filter((finding) => 'found' in finding).length;
  return needed || found > 0 ? findings.length - found : 0;
}

function show(hsm: HsmReport, contents: Finding<Contents>): void {
  const { profile, class: tokenClass, simulated, verdict } = hsm;
  const why = isUnknown(hsm)
    ? 'it is not known, so it counts as software until a ceremony records why not'
    : 'it protects nothing';
  const lines: readonly (readonly [string, string])[] = [
    ['token', `${hsm.label}, serial ${hsm.serial}`],
    ['HSM', `${hsm.manufacturer}, ${hsm.model}, firmware ${hsm.firmware}`],
    ['profile', profile],
    ['class', `${tokenClass}${simulated ? `, simulated: ${why}` : ''}`],
  ];
  for (const [name, text] of lines) print(`${name.padEnd(10)}${text}`);
  print('');
  printTable(['TRIED', 'WORKS', 'FOUND'], hsm.trials.map(trialRow));
  print('');
  if ('problem' in contents) print(`What it holds could not be read: ${contents.problem}`);
  else if (problems(contents, true) === Object.keys(contents.found.keys).length + 1)
    print('It holds no keys and no counters of a node.');
  else showContents(contents.found);
  print(`\n${verdict.words}`);
}

function trialRow({ what, works, needed, found }: HsmReport['trials'][number]): Cell[] {
  if (works === undefined) return [{ text: what }, { text: '-' }, { text: found }];
  if (works) return [{ text: what }, { text: 'yes', colour: 'green' }, { text: found }];
  return [{ text: what }, { text: needed ? 'NO' : 'no', colour: needed ? 'red' : 'yellow' }, { text: found }];
}

function showContents({ keys, counters, misuse }: Contents): void {
  printTable(['KEY', 'STATE', 'MECHANISMS'], Object.entries(keys).map(keyRow));
  print(
    `\ncounters  ${'found' in counters ? `${counters.found.pages || 'no'} pages, ${counters.found.slots} slots in use` : counters.problem}`,
  );
  const refused = misuse.filter(({ result }) => result === 'refused');
  print(
    `misuse    ${misuse.length === 0 ? 'not tried: keys are missing' : `${refused.length} of ${misuse.length} attempts refused`}`,
  );
  for (const { attempt, result, answer } of misuse) {
    if (result === 'allowed') print(`          open: ${attempt}`);
    if (result === 'not-tried') print(`          not tried: ${attempt}: ${answer}`);
  }
}

function keyRow([label, finding]: [string, Contents['keys'][string]]): Cell[] {
  if ('problem' in finding) return [{ text: label }, { text: finding.problem, colour: 'red' }];
  const { ALLOWED_MECHANISMS } = finding.found.attributes;
  return [
    { text: label },
    { text: 'made inside, never left', colour: 'green' },
    { text: String(ALLOWED_MECHANISMS) },
  ];
}
