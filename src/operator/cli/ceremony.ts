/** `holdfast ceremony`: plans, prints, rehearses, performs and verifies ceremonies. */

import { existsSync, readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { Argument, Command, Option } from 'commander';
import { print, printJson, say } from '#platform/output';
import { readJson, readText } from '#platform/system';
import { fail, systemClock, systemRandom, toId } from '#protocol/base';
import { attestBuild } from '../ceremony/build-attestation.ts';
import { DEVELOPMENT_FLEET } from '../ceremony/plans/development-fleet.ts';
import { warningsOf } from '../ceremony/plans/kind.ts';
import { CEREMONY_KINDS, kindOf } from '../ceremony/plans/kinds.ts';
import { exampleOf } from '../ceremony/plans/templates.ts';
import { dryRun, type OpenWorkspace } from '../ceremony/run/dry-run.ts';
import { programDigest } from '../ceremony/run/program-digest.ts';
import { TRANSCRIPT_FILE } from '../ceremony/run/run.ts';
import { renderHtml } from '../ceremony/script/html.ts';
import { renderMarkdown } from '../ceremony/script/markdown.ts';
import { buildScript } from '../ceremony/script/script.ts';
import { headerIn } from '../ceremony/transcript/state.ts';
import { Transcript, wordRows } from '../ceremony/transcript/transcript.ts';
import { verifyTranscript } from '../ceremony/transcript/verify.ts';
import { readReleaseArchive } from '../deployment/release/release.ts';
import { DEFAULT_FOLDER } from '../local/layout.ts';
import { chooseParameters, runDevelopmentCeremony } from '../local/run.ts';
import { DevelopmentWorkspace } from '../local/workspace.ts';
import { collectPairs, holdCeremony, rehearseIn } from './ceremony/hold.ts';
import { showVerified } from './ceremony/output.ts';
import { makeSigningKey, openKeyAtTerminal } from './ceremony/signing-key.ts';
import { nodesOption, showStepProgress } from './dev/options.ts';

const attendedKinds = CEREMONY_KINDS.filter(({ attended: prompter }) => prompter !== undefined).map(
  ({ name }) => name,
);
const allKinds = CEREMONY_KINDS.map(({ name }) => name);
const openDevelopment: OpenWorkspace = (folder, onAction) =>
  new DevelopmentWorkspace(folder, systemRandom, onAction);

export function ceremonyCommands(): Command {
  const group = new Command('ceremony').description(
    'Make tokens, keys and the files that depend on them, in scripted steps with observers and a transcript',
  );
  const planCommand = (command: string, description: string, plans: readonly string[]): Command =>
    group
      .command(command)
      .addHelpText('after', PLAN_HELP)
      .description(description)
      .addArgument(new Argument('<plan>', 'the kind of ceremony').choices([...plans]));
  const parametersOption = (): Option =>
    new Option('--parameters <file>', 'the template from "plan", filled in');

  planCommand('plan', 'print a template for the parameters of a ceremony', attendedKinds)
    .addOption(nodesOption())
    .option('--softhsm', 'use SoftHSM instead of HSMs; it protects nothing')
    .action((name: string, { nodes = 5, softhsm = false }: { nodes?: number; softhsm?: boolean }) => {
      printJson(kindOf(name).attended?.template?.({ nodes, softhsm, nowMs: systemClock() }));
    });
  planCommand(
    'dry-run',
    'print every command and PKCS#11 call that "run" would make, and what must be true after each step',
    allKinds,
  )
    .addOption(nodesOption())
    .addOption(parametersOption())
    .action(async (name: string, params: ParameterOptions) =>
      print((await dryRun(name, await parametersFor(name, params), openDevelopment)).trimEnd()),
    );
  planCommand('script', 'print the script for the people in the room', attendedKinds)
    .addOption(nodesOption())
    .addOption(parametersOption())
    .option('--html', 'write HTML instead of Markdown, to print from a browser with one task per page')
    .action(async (name: string, { html, ...options }: ParameterOptions & { html?: true }) => {
      const params = await parametersFor(name, options);
      const pages = buildScript(kindOf(name).plan(params), warningsOf(kindOf(name), params));
      print((html ? renderHtml(pages) : renderMarkdown(pages)).trimEnd());
    });
  planCommand(
    'rehearse',
    'try the whole ceremony on SoftHSM, without people, in a temporary folder',
    attendedKinds,
  )
    .addOption(nodesOption())
    .addOption(parametersOption())
    .option('--keep <folder>', 'keep the results in this folder')
    .action(async (name: string, { keep, ...params }: ParameterOptions & { keep?: string }) =>
      rehearseIn(name, await parametersFor(name, params), keep),
    );
  planCommand('run', 'perform a ceremony, or resume an interrupted one', allKinds)
    .addOption(parametersOption())
    .addOption(nodesOption())
    .option('--dir <folder>', 'the folder for the transcript and all public files')
    .option(
      '--key <name=file>',
      'the signing key of a person; may be repeated (default: ask for it)',
      collectPairs,
    )
    .option(
      '--shares <folder>',
      'where TOKEN.shares.json of existing tokens is, if custodians have cards for roles',
    )
    .action((name: string, options: RunOptions, command: Command) => {
      if (options.dir === undefined && name !== DEVELOPMENT_FLEET)
        command.error('error: expected --dir: a separate folder for each ceremony');
      return run(name, options);
    });
  group
    .command('verify')
    .description(
      'check a transcript offline: its hash chain, signatures, exceptions and conditions, and the files derived from it',
    )
    .option(
      '--dir <folder>',
      'the folder of the ceremony: its files are checked against the transcript',
      DEFAULT_FOLDER,
    )
    .option('--transcript <file>', 'check this transcript instead of the folder')
    .option('--entry <file>', 'check this fleet entry against the transcript')
    .option(
      '--signer <name=key>',
      'require that this person signed with this public key; may be repeated',
      collectPairs,
    )
    .option('--json', 'print JSON')
    .action(verify);
  group
    .command('key')
    .description(
      'make the signing key of an operator or observer, and print its public key for "key" in the parameters',
    )
    .requiredOption(
      '--out <file>',
      'where to write the private key (Ed25519, PEM); add a passphrase with "openssl pkcs8"',
    )
    .action(({ out }: { out: string }) => print(makeSigningKey(out)));
  group
    .command('attest')
    .description('for an observer: sign that you have built this release yourself, and print that')
    .argument('<archive>', 'what your own "npm run release" wrote')
    .requiredOption('--key <file>', 'your signing key')
    .action(attest);
  group
    .command('words')
    .description(
      'print a digest as the words that are read aloud in a ceremony; bring them on paper to compare',
    )
    .argument('[digest]', 'the digest (default: the digest of this program; compute it on your own machine)')
    .action((digest?: string) => {
      const value = digest === undefined ? programDigest() : toId(digest);
      print([value, ...wordRows(value)].join('\n'));
    });
  return group.addHelpText('after', HELP);
}

const HELP = `
"holdfast deploy" holds the ceremonies of a deployment file.

Examples:
  holdfast ceremony key --out bea.key
  holdfast ceremony verify --dir /tmp/fleet`;

const PLAN_HELP = `
Ceremonies:
${CEREMONY_KINDS.map(({ name, description: planCommand }) => `  ${name.padEnd(20)}${planCommand}`).join('\n')}

Examples:
  holdfast ceremony key --out ada.key
  holdfast ceremony plan first-fleet --nodes 3 --softhsm > parameters.json
  holdfast ceremony dry-run first-fleet --parameters parameters.json
  holdfast ceremony script first-fleet --parameters parameters.json --html > script.html
  holdfast ceremony rehearse first-fleet --parameters parameters.json
  holdfast ceremony run first-fleet --parameters parameters.json --dir /tmp/fleet
  holdfast ceremony verify --dir /tmp/fleet`;

async function attest(archive: string, { key }: { readonly key: string }): Promise<void> {
  if (!existsSync(archive)) fail('path', `there is no file ${archive}: "npm run release" builds it`);
  const release = await readReleaseArchive(archive);
  const signer = await openKeyAtTerminal(key);
  printJson(await attestBuild(release, signer));
}

interface RunOptions extends ParameterOptions {
  readonly dir?: string;
  readonly shares?: string;
  readonly key?: ReadonlyMap<string, string>;
}

async function run(
  name: string,
  { dir = DEFAULT_FOLDER, nodes, parameters, shares, key = new Map() }: RunOptions,
): Promise<void> {
  const folder = resolve(dir);
  const transcript = join(folder, TRANSCRIPT_FILE);
  if (name === DEVELOPMENT_FLEET) {
    await runDevelopmentCeremony(folder, { size: nodes, report: showStepProgress });
    return print(transcript);
  }
  const resumed = recordedParameters(transcript, name);
  const params =
    resumed ??
    (parameters === undefined
      ? fail('configuration', 'a ceremony begins with --parameters', { plan: name })
      : readParametersFile(parameters));
  const { nextSteps = [] } = kindOf(name).plan(params);
  await holdCeremony({ kind: name, folder, parameters: params, shares: shares ? [shares] : [] }, key);
  say(`\nNext:`);
  for (const advice of [`check it anywhere: holdfast ceremony verify --dir ${folder}`, ...nextSteps])
    say(`  * ${advice}`);
  print(transcript);
}

/**
 * Reads the parameters of a ceremony that has begun, from its transcript: they take precedence over the
 * options.
 * @returns undefined if no ceremony has begun in this folder
 * @throws `configuration` if the folder holds another ceremony
 */
function recordedParameters(transcript: string, name: string): unknown {
  const header = headerIn(new Transcript(transcript, systemClock).lines);
  if (header !== undefined && header['plan'] !== name)
    fail('configuration', 'this folder holds another ceremony: use a separate folder for each', {
      plan: String(header['plan']),
    });
  return header?.['parameters'];
}

interface VerifyOptions {
  readonly dir: string;
  readonly transcript?: string;
  readonly entry?: string;
  readonly signer?: ReadonlyMap<string, string>;
  readonly json?: true;
}

function verify({ dir, transcript, entry, signer = new Map(), json }: VerifyOptions): void {
  const text = readText(transcript ?? join(dir, TRANSCRIPT_FILE));
  const files = Object.keys(verifyTranscript(text).files);
  const present = transcript === undefined ? files.filter((file) => existsSync(join(dir, file))) : [];
  const missing = transcript === undefined ? files.filter((file) => !present.includes(file)) : [];
  const published = Object.fromEntries(present.map((file) => [file, readFileSync(join(dir, file), 'utf8')]));
  if (entry !== undefined) published['fleet-entry.json'] = readText(entry, { key: '--entry' });
  const verified = verifyTranscript(text, published);
  for (const [name, key] of signer) {
    const found = verified.signers.find((signer) => signer.name === name);
    if (found?.key !== key)
      fail('not-signed', `the transcript is not signed by ${name} with the key you know`, {
        expected: key,
        got: found?.key ?? 'nobody',
      });
  }
  if (!json)
    return showVerified(verified, { compared: Object.keys(published), missing, known: [...signer.keys()] });
  const { entry: derived, ...rest } = verified;
  printJson({
    ...rest,
    entry: derived?.digest,
    fleets: derived?.fleets.map(({ fleet }) => fleet.id),
    compared: Object.keys(published),
    missing,
  });
}

// The options that give a ceremony's parameters. In a parameters file, `{"file": PATH}` stands for the text
// of another file, such as a fleet entry or a vkey. The path is relative to the folder of the parameters. The
// plan and the transcript hold the text itself.

interface ParameterOptions {
  readonly nodes?: number;
  readonly parameters?: string;
}

/**
 * Returns the parameters from the file. Without a file it returns an example, whose private keys nobody
 * holds.
 */
async function parametersFor(name: string, { nodes, parameters }: ParameterOptions): Promise<unknown> {
  if (parameters !== undefined) return readParametersFile(parameters);
  if (name === DEVELOPMENT_FLEET) return chooseParameters(nodes);
  return exampleOf(
    kindOf(name).attended?.template?.({ nodes: nodes ?? 3, softhsm: true, nowMs: systemClock() }),
  );
}

/**
 * Reads a ceremony's parameters, and inlines the files that they name.
 * @throws `configuration` naming a file that cannot be read
 */
function readParametersFile(file: string): unknown {
  return inlineFiles(readJson(file), dirname(file));
}

function inlineFiles(value: unknown, folder: string): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map((item) => inlineFiles(item, folder));
  const members = Object.entries(value);
  const [only] = members;
  if (members.length === 1 && only?.[0] === 'file') return readText(resolve(folder, String(only[1]))).trim();
  return Object.fromEntries(members.map(([name, advice]) => [name, inlineFiles(advice, folder)]));
}
