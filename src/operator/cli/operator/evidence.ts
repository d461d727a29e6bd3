/**
 * `holdfast operator evidence`: publishes what anybody needs to check a fleet's keys, as static files
 * (docs/spec/transparency.md, "Evidence").
 */

import { join, resolve } from 'node:path';
import { Command } from 'commander';
import { useFilesBeside, useSoftHsmBeside } from '#hsm/config';
import { print, printJson, say, stderrLogger } from '#platform/output';
import { systemClock } from '#protocol/base';
import { type Listed, UNSIGNED } from '#transparency/evidence';
import { readOperatorConfig } from '../../config.ts';
import { publishEvidence } from '../../evidence/publish.ts';
import { TRANSPARENCY_FILES } from '../../local/layout.ts';
import { folderOption } from '../dev/options.ts';
import { ensurePage, pageFile } from './built-pages.ts';

interface Options {
  readonly publish: string;
  readonly dir: string;
  readonly config?: string;
  readonly files?: readonly string[];
  readonly page: string;
  readonly unsigned?: true;
  readonly json?: true;
}

export function evidence(): Command {
  return new Command('evidence')
    .description(
      "publish what anybody needs to check the fleets' keys: a dated page with every claim, the command that checks it, and a feed",
    )
    .requiredOption(
      '--publish <folder>',
      'folder of all publications, which any web server can serve as it is; earlier ones are never changed',
    )
    .option('--config <file>', "the operator's configuration (docs/reference/operator-configuration.md)")
    .addOption(folderOption())
    .option('--files <files...>', 'files that the entry names and the configuration does not')
    .option('--page <file>', 'the page that verifies in a browser', pageFile('verify'))
    .option(
      '--unsigned',
      "publish without the operator's key, as anybody can: the pages say so, and verifiers cannot tell who published",
    )
    .option('--json', 'print JSON')
    .action(run)
    .addHelpText(
      'after',
      `
The operator's countersigning key signs the list of files: if the key has custodians, the command waits for them.
Without --config, this publishes the development fleet in --dir, and every page says so.

Examples:
  holdfast operator evidence --publish /srv/www/evidence --config operator.json
  holdfast operator evidence --publish /tmp/evidence
  holdfast verify /tmp/evidence --root .holdfast/root.json --allow-simulated`,
    );
}

async function run({ publish, dir, config: file, files = [], page, unsigned, json }: Options): Promise<void> {
  const config = readOperatorConfig(
    file ?? join(resolve(dir), TRANSPARENCY_FILES.operator, TRANSPARENCY_FILES.operatorConfig),
  );
  const folder = resolve(publish);
  if (file !== undefined) useFilesBeside(file);
  useSoftHsmBeside(config.token.pinFile);
  const { listed, added, notice } = await publishEvidence(folder, {
    config,
    pageFile: ensurePage('verify', page),
    moreFiles: files,
    nowMs: systemClock(),
    say,
    signing: unsigned ? undefined : { logger: stderrLogger(), stop: new AbortController().signal },
  });
  if (json) return printJson({ ...listed, place: join(folder, listed.folder), added });
  if (unsigned) say(`warning: ${UNSIGNED}`);
  if (notice) say(`warning: readers are told: ${notice.text}`);
  show(folder, listed, added);
}

/** Publishes new evidence after a refresh, which has just made a new bundle. */
export async function renewEvidence(folder: string, file: string): Promise<void> {
  const { listed, added } = await publishEvidence(resolve(folder), {
    config: readOperatorConfig(file),
    pageFile: ensurePage('verify'),
    moreFiles: [],
    nowMs: systemClock(),
    say,
    signing: { logger: stderrLogger(), stop: new AbortController().signal },
    keepsRecent: true,
  });
  say(`the evidence ${added ? 'is renewed' : 'is recent'}: ${join(folder, listed.folder)}`);
}

function show(folder: string, { folder: name, sequence, list }: Listed, added: boolean): void {
  print(`${added ? 'Published' : 'Published already'}: entry ${sequence}, in ${join(folder, name)}`);
  print(`SHA-256 of its list of files: ${list}`);
  say(`Serve ${folder} with any web server. Run the commands of VERIFY.txt in a copy of ${name}.`);
  say(
    'It is stale after 14 days, unless a timer runs "holdfast operator refresh --config operator.json" with --evidence.',
  );
}
