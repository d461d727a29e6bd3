/** `holdfast init`: writes the deployment file, to fill in. */
import { existsSync, globSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Command, Option } from 'commander';
import { print } from '#platform/output';
import { fail } from '#protocol/base';
import { jsonText } from '../deployment/layout.ts';
import { DEPLOYMENT_FILE } from '../deployment/read.ts';
import { jsonSchema, SCHEMA_FILE, type TemplateOptions, template } from '../deployment/template.ts';

type Options = Pick<TemplateOptions, 'softhsm' | 'organisation'> & {
  readonly file: string;
  readonly sites: string;
};

export function initCommand(): Command {
  return new Command('init')
    .description('Write the one file that describes a deployment, and its JSON Schema')
    .addOption(new Option('--sites <n>', 'how many nodes').choices(['3', '5', '7']).default('5'))
    .option('--organisation <name>', 'the one organisation that runs all sites')
    .option('--softhsm', 'use SoftHSM instead of HSMs; it protects nothing')
    .option('--file <file>', 'the deployment file', DEPLOYMENT_FILE)
    .action(({ file, sites, ...options }: Options) => {
      if (existsSync(file)) fail('configuration', `${file} exists, and was left as it is`);
      const [release, other] = globSync('{.,dist}/holdfast-*.tar', { cwd: dirname(file) });
      writeFileSync(
        file,
        template({ ...options, sites: Number(sites), release: other ? undefined : release }),
      );
      writeFileSync(join(dirname(file), SCHEMA_FILE), jsonText(jsonSchema()));
      print(`Wrote ${file}. Replace each FILL IN in it, and then run "holdfast deploy ceremony".`);
    })
    .addHelpText('after', '\nExamples:\n  holdfast init --sites 3 --organisation Acme --softhsm');
}
