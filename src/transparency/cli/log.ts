/**
 * `holdfast log audit` replays the whole transparency log and compares it with its mirrors. `holdfast log
 * policy` says which signatures a checkpoint needs.
 */
import { Command } from 'commander';
import { print } from '#platform/output';
import { readJsonLine } from '#platform/system';
import { systemClock } from '#protocol/base';
import { verifyP256 } from '#protocol/statements';
import { cosignersToRegister, openRoot } from '#protocol/trust';
import { auditLog, type LogAudit } from '../audit/log.ts';
import { policyOf } from '../audit/tlog-policy.ts';
import { readSeen, writeSeen } from '../auditor/seen-file.ts';
import { isUrl, logSource, openWeb } from '../auditor/sources.ts';
import { caOption, explainOption, minCosignersOption, rootOption, seenOption } from './audit/options.ts';
import { AUDIT_EXIT_CODES, showReport, wrapLine } from './audit/output.ts';

interface Options {
  readonly root: string;
  readonly log: string;
  readonly mirror?: readonly string[];
  readonly seen?: string;
  readonly minCosigners: number;
  readonly ca?: string;
  readonly explain?: true;
  readonly json?: true;
}

export function logCommands(): Command {
  return new Command('log')
    .description('The transparency log of fleet entries')
    .addCommand(audit())
    .addCommand(policy());
}

function policy(): Command {
  return new Command('policy')
    .description(
      'print which signatures a checkpoint of the log needs, for other tools (c2sp.org/tlog-policy)',
    )
    .addOption(rootOption())
    .addOption(minCosignersOption())
    .action(async (options: Pick<Options, 'root' | 'minCosigners'>) => {
      const roots = openRoot(readJsonLine(options.root, '--root'));
      process.stdout.write(policyOf(roots, cosignersToRegister(roots, options.minCosigners)));
    })
    .addHelpText('after', '\nExample:\n  holdfast log policy --root root.json > policy.txt');
}

function audit(): Command {
  return new Command('audit')
    .description(
      'replay the whole log: every entry, its chain and signatures, the tree, what you saw before, cosigners and mirrors',
    )
    .addOption(rootOption())
    .requiredOption('--log <place>', 'the address of the log, or a folder with a copy of it')
    .option(
      '--mirror <places...>',
      'other copies to compare with: a comparison reveals a log that shows different histories',
    )
    .addOption(seenOption())
    .addOption(minCosignersOption())
    .addOption(caOption())
    .addOption(explainOption())
    .option('--json', 'print JSON')
    .action(run)
    .addHelpText(
      'after',
      `
Examples:
  holdfast log audit --root root.json --log https://log.example.org --seen ~/.holdfast-log
  holdfast log audit --root root.json --log https://log.example.org --mirror https://mirror.example.net ./my-copy

${AUDIT_EXIT_CODES}`,
    );
}

async function run(options: Options): Promise<void> {
  const { root, log, mirror = [], seen, ca, explain, json } = options;
  await using web = await openWeb(ca);
  const report = await auditLog({
    root: readJsonLine(root, '--root'),
    log: logSource(log, web),
    mirrors: mirror.map((place) => logSource(place, web)),
    // Ask the cosigners only for a log at a URL. A copy in a folder may be old, and is audited without the
    // network.
    openUrl: isUrl(log) ? (url) => logSource(url, web) : undefined,
    seen: await readSeen(seen),
    minCosigners: options.minCosigners,
    nowMs: systemClock(),
    verify: verifyP256,
  });
  if (!json) showChanges(report.changes);
  showReport(report, { json, explain });
  if (report.outcome === 'good') await writeSeen(seen, report.seenAfter);
}

function showChanges(changes: LogAudit['changes']): void {
  for (const { sequence, changed } of changes) {
    print(`entry ${sequence}`);
    for (const line of changed.length === 0 ? ['  no fleet and no key changed'] : changed)
      print(wrapLine(`  ${line}`));
  }
  print('');
}
