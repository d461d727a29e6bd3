/** `holdfast verify`: lets anyone check the keys of a fleet. */

import { Command } from 'commander';
import { print } from '#platform/output';
import { readJsonLine } from '#platform/system';
import { fingerprintWords, safetyNumber } from '#protocol/fingerprints';
import { type Failure, failureOf } from '../audit/failures.ts';
import type { Finding } from '../audit/report.ts';
import type { Audited } from '../audit/views.ts';
import type { VerifyTranscript } from '../auditor/evidence.ts';
import { readSeen, writeSeen } from '../auditor/seen-file.ts';
import { openWeb } from '../auditor/sources.ts';
import { verifyFleet } from '../auditor/verify-fleet.ts';
import {
  allowSimulatedOption,
  caOption,
  explainOption,
  minCosignersOption,
  rootOption,
  seenOption,
} from './audit/options.ts';
import { AUDIT_EXIT_CODES, showReport, wrapLine } from './audit/output.ts';

interface Options {
  readonly root: string;
  readonly url?: readonly string[];
  readonly live?: true;
  readonly minCosigners: number;
  readonly allowSimulated?: true;
  readonly seen?: string;
  readonly ca?: string;
  readonly explain?: true;
  readonly json?: true;
}

export function verifyCommand(verifyTranscript: VerifyTranscript): Command {
  return new Command('verify')
    .description(
      "verify a fleet's public keys: who signed them, which log holds them, and how fresh they are; --live also asks the nodes",
    )
    .argument('[what]', 'a bundle, a folder of evidence, or the address of a node or of an evidence page')
    .addOption(rootOption())
    .option('--url <nodes...>', 'also check the bundles that these nodes serve, and compare them')
    .option(
      '--live',
      'go on with the newest entry of the nodes, and ask each for a signed statement over a fresh nonce',
    )
    .addOption(minCosignersOption())
    .addOption(allowSimulatedOption())
    .addOption(seenOption())
    .addOption(caOption())
    .addOption(explainOption())
    .option('--json', 'print JSON')
    .action((what: string | undefined, options: Options, command: Command) =>
      run(what, options, command, verifyTranscript),
    )
    .addHelpText(
      'after',
      `
Examples:
  holdfast verify https://node-1.example.org --root root.json --live
  holdfast verify ./evidence --root root.json
  holdfast verify https://evidence.example.org --root root.json
  holdfast verify bundle.json --root root.json --url https://node-1.example.org https://node-2.example.org

${AUDIT_EXIT_CODES}`,
    );
}

async function run(
  what: string | undefined,
  options: Options,
  command: Command,
  verifyTranscript: VerifyTranscript,
): Promise<void> {
  const places = [...(what === undefined ? [] : [what]), ...(options.url ?? [])];
  if (places.length === 0) command.error('error: name a bundle, a folder or an address, or pass --url');
  const root = readJsonLine(options.root, '--root');
  const seen = await readSeen(options.seen);
  await using web = await openWeb(options.ca);
  const policy = { minCosigners: options.minCosigners, allowSimulated: options.allowSimulated ?? false };
  const { report, newest } = await verifyFleet({
    places,
    root,
    seen,
    policy,
    live: options.live ?? false,
    web,
    verifyTranscript,
  });
  const verified = identify(newest);
  if (!options.json)
    print(
      wrapLine(
        verified.entry === undefined ? 'No bundle has keys that could be verified.' : describeEntry(verified),
      ),
    );
  if (!options.json && verified.safetyNumber !== undefined)
    print(`Safety number, to compare with others: ${verified.safetyNumber}`);
  showReport(report, { ...options, failureOf: (failed) => adviceFor(failed, options) }, verified);
  if (report.outcome === 'good') await writeSeen(options.seen, newest?.trusted?.seenAfter);
}

/** Extends the advice for a failure with an option of this command that can help. */
function adviceFor(found: Finding, { live }: Options): Failure | undefined {
  const failure = failureOf(found);
  if (failure === undefined) return undefined;
  if (found.name === 'simulated' && found.result === 'bad')
    return { ...failure, next: `${failure.next} To check it anyway, add --allow-simulated.` };
  if (String(found.evidence['why']).includes('--ca'))
    return { ...failure, next: 'Add --ca with the certificate authority of these addresses.' };
  if (found.result === 'stale' && !live)
    return { ...failure, next: 'Add --live, which looks for newer keys at the nodes.' };
  return failure;
}

interface VerifiedEntry {
  /** The safety number, derived from all keys of the fleet that takes new backups. */
  readonly safetyNumber?: string;
  /** That fleet's id as 24 words, as ceremonies read it aloud. */
  readonly words?: string;
  readonly from?: string;
  readonly bundle?: string;
  readonly entry?: string;
  readonly sequence?: number;
  readonly namespace?: string;
}

/** Identifies the bundle that was checked in full. */
function identify(newest: Audited | undefined): VerifiedEntry {
  if (newest === undefined) return {};
  const { from, trusted } = newest;
  if (trusted === undefined) return { from };
  const { entry, bundle } = trusted;
  const active = entry.fleets.find(({ state }) => state === 'active');
  return {
    from,
    bundle: bundle.digest,
    entry: entry.digest,
    sequence: entry.sequence,
    namespace: entry.namespace,
    ...(active && {
      safetyNumber: safetyNumber(active.fleet.id).join(' '),
      words: fingerprintWords(active.fleet.id).join(' '),
    }),
  };
}

/** Names the entry that was checked. It is printed first, so that nobody applies the result to another entry. */
function describeEntry({ from, entry, sequence, namespace }: VerifiedEntry): string {
  return `Looked at entry ${sequence} of ${namespace}, from ${from}: ${entry}`;
}
