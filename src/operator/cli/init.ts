/** `holdfast init`: writes a deployment file for the operator to fill in. */

import { createPrivateKey } from 'node:crypto';
import { existsSync, globSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Command, Option } from 'commander';
import { print, say } from '#platform/output';
import { readText, writeAtomically } from '#platform/system';
import { fail, jsonText } from '#protocol/base';
import { makeAuthority, makeAuthorityKey } from '../authority.ts';
import { validFor } from '../deployment/certificates/certificates.ts';
import { readKey } from '../deployment/file/edit.ts';
import { PINS_FOLDER, PRESETS } from '../deployment/file/presets.ts';
import { DEPLOYMENT_FILE } from '../deployment/file/read.ts';
import {
  CA_FILE,
  CA_KEY_FILE,
  jsonSchema,
  RUNTIMES,
  SCHEMA_FILE,
  type TemplateOptions,
  template,
} from '../deployment/file/template.ts';
import { THREE_HOSTS } from '../doctor/token-classes.ts';
import { ensureSigningKey } from './ceremony/signing-key.ts';

type Options = Pick<
  TemplateOptions,
  'softhsm' | 'hsm' | 'organisation' | 'authority' | 'runtime' | 'custody'
> & {
  readonly operatorKey?: string;
  readonly file: string;
  readonly sites: string;
};

export function initCommand(): Command {
  return new Command('init')
    .description('Write the one file that describes a deployment, and its JSON Schema')
    .addOption(new Option('--sites <n>', 'how many nodes').choices(['3', '5', '7']).default('5'))
    .option('--organisation <name>', 'the one organisation that runs all sites')
    .addOption(
      new Option('--runtime <name>', 'what runs the nodes').choices(Object.keys(RUNTIMES)).default('systemd'),
    )
    .addOption(
      new Option('--custody <who>', 'appliances whose TPMs keep the PINs, at the level logged (experimental)')
        .choices(['tpm'])
        .implies({ runtime: 'appliance' }),
    )
    .addOption(
      new Option('--hsm <vendor>', 'write the settings for a Thales Luna or an Entrust nShield')
        .choices(Object.keys(PRESETS))
        .conflicts(['softhsm', 'custody']),
    )
    .option('--softhsm', 'use SoftHSM instead of HSMs; it protects nothing')
    .option('--operator-key <file>', 'make your key for signing transcripts, and save it in this new file')
    .option('--authority', `make a certificate authority for the nodes, in ${CA_FILE} and ${CA_KEY_FILE}`)
    .option('--file <file>', 'the deployment file', DEPLOYMENT_FILE)
    .action((options: Options) => (options.custody ? initTpmCustody(options) : init(options)))
    .addHelpText(
      'after',
      '\nExamples:\n  holdfast init --sites 3 --organisation Acme --softhsm    # a trial\n  holdfast init --organisation Acme --hsm luna',
    );
}

async function init(options: Options): Promise<void> {
  const { file, operatorKey, authority, runtime, hsm } = options;
  if (hsm && runtime === 'appliance')
    fail(
      'configuration',
      "--hsm is for hosts that have the vendor's client. An appliance has its module in its image",
    );
  const cwd = dirname(file);
  const ofAuthority = authority ? [join(cwd, CA_FILE), join(cwd, CA_KEY_FILE)] : [];
  for (const made of [file, operatorKey ?? [], ofAuthority].flat())
    if (existsSync(made)) fail('configuration', `${made} exists, and was left as it is`);
  const [release, other] =
    runtime === 'appliance'
      ? globSync('*/image.json', { cwd }).map(dirname)
      : globSync('{.,dist}/holdfast-*.tar', { cwd });
  await writeMissing(options, other ? undefined : release);
  if (hsm === undefined)
    return print(`Wrote ${file}. Replace each FILL IN in it, and then run "holdfast deploy ceremony".`);
  mkdirSync(join(cwd, PINS_FOLDER), { recursive: true, mode: 0o700 });
  print(`Wrote ${file}. Replace each FILL IN in it, and make the tokens as ${PRESETS[hsm].guide} says.`);
  if (runtime === 'kubernetes')
    print(`To give the pods the HSM's client, see "mountHsmClient" in docs/operate/apply.md.`);
  print('Then run "holdfast deploy ceremony --check".');
}

/** Sets up a deployment for TPM custody. It can be run again, and overwrites nothing. */
async function initTpmCustody(options: Options): Promise<void> {
  const { file, runtime } = options;
  if (runtime !== 'appliance') fail('configuration', '--custody tpm needs the runtime appliance');
  const isThere = existsSync(file);
  if (!isThere) await writeMissing(options, 'images/image-1');
  else if (readKey(file, 'runtime') !== runtime)
    fail('configuration', `${file} exists for another runtime, and was left as it is`);
  print(isThere ? `${file} exists, and was left as it is.` : `Wrote ${file}.`);
  print('Next: ask the witness and a cosigner for their offers, and run: holdfast deploy build RELEASE');
}

async function writeMissing(
  { file, sites, operatorKey, ...options }: Options,
  release?: string,
): Promise<void> {
  const beside = (name: string): string => join(dirname(file), name);
  const key = operatorKey && (await ensureSigningKey(operatorKey));
  if (options.authority && !existsSync(beside(CA_FILE)))
    await writeAuthority(beside(CA_FILE), beside(CA_KEY_FILE));
  writeFileSync(beside(SCHEMA_FILE), jsonText(jsonSchema()));
  // Only its owner may read the file, because `webhook` and `alerts` are secrets.
  writeAtomically(file, template({ ...options, key, sites: Number(sites), release }));
  if (sites === '3') say(`Warning: ${THREE_HOSTS}.`);
}

/** Writes the authority's key and certificate. It reuses an existing key, which an interrupted run may have left. */
async function writeAuthority(file: string, keyFile: string): Promise<void> {
  if (!existsSync(keyFile)) {
    const pem = makeAuthorityKey().export({ type: 'pkcs8', format: 'pem' });
    writeFileSync(keyFile, pem, { mode: 0o600, flag: 'wx', flush: true });
  }
  const { certificate } = await makeAuthority(
    'Holdfast nodes',
    validFor(3650),
    createPrivateKey(readText(keyFile)),
  );
  writeAtomically(file, certificate, { isPublic: true });
}
