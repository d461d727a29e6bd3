/** Checks what `holdfast operator publish` needs besides its tokens, and then the published fleet. */

import { join } from 'node:path';
import { readAuthorities, readCertificates, readText } from '#platform/system';
import { fail, fromUtf8 } from '#protocol/base';
import { parseNote } from '#protocol/notes';
import { tryVerify } from '#protocol/statements';
import { parseCheckpoint, parseProof } from '#protocol/tlog';
import { parseBundle } from '#protocol/trust';
import { newestOf, readRoots } from '#transparency/witness';
import { verifyTranscript } from '../ceremony/transcript/verify.ts';
import { hostOf, isExample, Web } from '../clients/https.ts';
import type { Endpoint } from '../clients/node-pages.ts';
import { type OperatorConfig, readOperatorConfig } from '../config.ts';
import { OperatorState } from '../publish/state.ts';
import { describe, type Level, type Report } from '../report.ts';
import { checkFleet } from './fleet.ts';
import { checkSpread } from './spread.ts';

/**
 * Checks the operator's configuration.
 * @throws `configuration` if the file or the roots are invalid
 */
export async function checkOperator(report: Report, file: string, metrics: ReadonlyMap<string, Endpoint>) {
  const config = readOperatorConfig(file);
  const { rootsDir, minCosigners, nodesAuthorityFile: caFile } = config;
  const roots = readRoots(rootsDir, 'rootsDir');
  const root = newestOf(roots);
  if (root.cosigners.length < minCosigners)
    report.add('error', 'root', `minCosigners is ${minCosigners}, and it names ${root.cosigners.length}`);
  const urls: string[] = [];
  for (const { transcript } of config.fleets) {
    const read = () =>
      verifyTranscript(readText(transcript, { key: 'fleets.transcript' })).entry ??
      fail('configuration', `${transcript}: this ceremony made no fleet`);
    const entry = await report.check('transcript', read, `${transcript} verifies`);
    if (entry !== undefined && entry.namespace !== root.namespace)
      report.add('error', 'root', `it is for ${root.namespace}, and the fleet for ${entry.namespace}`);
    for (const { nodes } of entry?.fleets ?? []) {
      checkSpread(report, nodes, root.spread, 'error');
      urls.push(...nodes.map(({ url }) => url));
    }
  }
  // Only check that the certificate is readable: the witness knows it by its key, and ignores its dates.
  await report.check('operator', () => readCertificates(config.tls.certificateFile, 'tls.certificateFile'));
  await checkWitness(report, config, 'error');
  if (new OperatorState(config.stateDir).bundle === undefined && !config.sharedLog)
    return report.add('warning', 'fleet keys', 'its state has no publication yet: holdfast operator publish');
  const rootFile = join(rootsDir, `${roots[0].version}.root.json`);
  if (urls.length > 0) await checkFleet(report, { rootFile, urls, minCosigners, caFile }, metrics);
}

/**
 * Checks that the witness serves the log.
 * @param level how to report an unreachable witness. A fleet works without it for a while, but cannot publish.
 */
export async function checkWitness(
  report: Report,
  { witness, stateDir, sharedLog }: OperatorConfig,
  level: Level,
): Promise<void> {
  if (isExample(hostOf(witness.url))) return;
  const { bundle } = new OperatorState(stateDir);
  const published = bundle === undefined ? 0 : parseProof(parseBundle(bundle).proof).index + 1;
  try {
    const authority =
      witness.authorityFile && readAuthorities(witness.authorityFile, 'witness.authorityFile');
    await using web = new Web({ authority, limitMs: 10_000 });
    const size = await fetchLogSize(web, witness.url);
    if (size < published) fail('missing', `the log at ${witness.url} lacks entries`, { size, published });
    report.add('ok', 'witness', `${witness.url} answers`);
    if (size > published && !sharedLog)
      report.add(
        'warning',
        'operator',
        `the log has entries that ${stateDir} has not published`,
        'If "holdfast operator publish" was interrupted, run it again. If that folder is lost or old, run "holdfast operator recover-state --config operator.json".',
      );
  } catch (error) {
    const next =
      'Call the witness. Without it nothing can be published, and registrations end with the cosignatures. If it is lost and has a standby, let that take over (docs/operate/witness.md).';
    report.add(level, 'witness', describe(error), next);
  }
}

async function fetchLogSize(web: Web, url: string): Promise<number> {
  const checkpoint = await web.get(`${url}/checkpoint`);
  // Without a checkpoint, ask for the policy to recognise a witness: an empty log may have signed nothing
  // yet.
  if (checkpoint === undefined && (await web.get(`${url}/policy`))) return 0;
  const parsed = checkpoint && tryVerify(() => parseCheckpoint(parseNote(fromUtf8(checkpoint)).text));
  return parsed?.size ?? fail('not-found', `a server answers at ${url}, but it has no log`);
}
