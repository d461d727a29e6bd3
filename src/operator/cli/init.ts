/** `holdfast init`: writes the deployment file, to fill in. */
import { existsSync, globSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Command, Option } from 'commander';
import { print } from '#platform/output';
import { fail, jsonText } from '#protocol/base';
import { makeAuthority } from '../authority.ts';
import { validFor } from '../deployment/certificates.ts';
import { DEPLOYMENT_FILE } from '../deployment/read.ts';
import {
  CA_FILE,
  CA_KEY_FILE,
  jsonSchema,
  RUNTIMES,
  SCHEMA_FILE,
  type TemplateOptions,
  template,
} from '../deployment/template.ts';
import { makeSigningKey } from './ceremony/signing-key.ts';

type Options = Pick<TemplateOptions, 'softhsm' | 'organisation' | 'authority' | 'runtime'> & {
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
    .option('--softhsm', 'use SoftHSM instead of HSMs; it protects nothing')
    .option('--operator-key <file>', 'make your key for signing transcripts, and save it in this new file')
    .option('--authority', `make a certificate authority for the nodes, in ${CA_FILE} and ${CA_KEY_FILE}`)
    .option('--file <file>', 'the deployment file', DEPLOYMENT_FILE)
    .action(async ({ file, sites, operatorKey, ...options }: Options) => {
      const [caFile, caKeyFile] = [join(dirname(file), CA_FILE), join(dirname(file), CA_KEY_FILE)];
      for (const made of [file, operatorKey ?? [], options.authority ? [caFile, caKeyFile] : []].flat())
        if (existsSync(made)) fail('configuration', `${made} exists, and was left as it is`);
      const cwd = dirname(file);
      const [release, other] =
        options.runtime === 'appliance'
          ? globSync('*/image.json', { cwd }).map(dirname)
          : globSync('{.,dist}/holdfast-*.tar', { cwd });
      const key = operatorKey && makeSigningKey(operatorKey);
      if (options.authority) {
        const authority = await makeAuthority('Holdfast nodes', validFor(3650));
        const pem = authority.key.export({ type: 'pkcs8', format: 'pem' });
        writeFileSync(caKeyFile, pem, { mode: 0o600, flag: 'wx' });
        writeFileSync(caFile, authority.certificate);
      }
      writeFileSync(
        file,
        template({ ...options, key, sites: Number(sites), release: other ? undefined : release }),
      );
      writeFileSync(join(dirname(file), SCHEMA_FILE), jsonText(jsonSchema()));
      print(`Wrote ${file}. Replace each FILL IN in it, and then run "holdfast deploy ceremony".`);
    })
    .addHelpText('after', '\nExamples:\n  holdfast init --sites 3 --organisation Acme --softhsm');
}
