/**
 * Collects the files of an evidence publication, from the operator's configuration. Checks the bundle as any
 * verifier would, and asks the nodes for their TLS certificates.
 */

import { existsSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { readText } from '#platform/system';
import { fail, isoSeconds } from '#protocol/base';
import type { FleetEntry } from '#protocol/fleet';
import { hash, verifyP256 } from '#protocol/statements';
import { signingFleets } from '#protocol/trust';
import {
  type About,
  auditBundle,
  filesNamedBy,
  nameOf,
  type PublicationInput,
  reportOf,
} from '#transparency/evidence';
import { verifyTranscript } from '../ceremony/transcript/verify.ts';
import { fetchCertificate } from '../clients/tls-certificate.ts';
import type { OperatorConfig } from '../config.ts';
import type { Roots } from '../publish/context.ts';
import { rootsIn } from '../publish/open-context.ts';
import { OperatorState } from '../publish/state.ts';

export interface CollectOptions {
  readonly config: OperatorConfig;
  /** The page that verifies a bundle in a browser. */
  readonly pageFile: string;
  /** Files that the entry names and the configuration does not. */
  readonly moreFiles: readonly string[];
  readonly nowMs: number;
  readonly say: (line: string) => void;
}

export type CollectedEvidence = Omit<PublicationInput, 'previous'>;

/**
 * Collects and checks the files of one publication.
 * @throws `missing` if no bundle was published yet; `untrusted-bundle` if a verifier would refuse the bundle;
 *   `configuration` if a file that the entry names is missing
 */
export async function collectEvidence({
  config,
  pageFile,
  moreFiles,
  nowMs,
  say,
}: CollectOptions): Promise<CollectedEvidence> {
  const roots = rootsIn(config);
  const bundle =
    new OperatorState(config.stateDir).bundle ??
    fail('missing', 'there is no bundle yet: run "holdfast operator publish" first');
  const entry = requireValidBundle(bundle, roots, config, nowMs);
  const { evidence, transcripts } = evidenceOf(entry, config, moreFiles);
  return {
    bundle,
    firstRoot: roots.first,
    published: isoSeconds(nowMs),
    log: config.witness.url,
    evidence,
    transcripts,
    certificates: await certificatesOf(entry, say),
    authorities: authoritiesOf(config),
    page: pageIn(pageFile),
  };
}

/** Checks the bundle as any verifier would, so that nothing is published that does not verify today. */
function requireValidBundle(
  bundle: string,
  roots: Roots,
  { minCosigners }: OperatorConfig,
  nowMs: number,
): FleetEntry {
  const policy = { minCosigners, allowSimulated: true };
  const { findings, trusted } = auditBundle(bundle, {
    roots: roots.first,
    policy,
    nowMs,
    verify: verifyP256,
  });
  // Ignore the findings `fleet` and `tokens`. A retiring fleet accepts no registrations, and old tokens may
  // exist still. The report says so, but that must not prevent publishing.
  const wrong = findings.find(
    ({ name, result }) => result !== 'good' && result !== 'noted' && name !== 'fleet' && name !== 'tokens',
  );
  const { outcome } = reportOf(findings, []);
  if (trusted === undefined || wrong !== undefined)
    return fail(
      'untrusted-bundle',
      `the bundle does not pass the checks that anybody can run (${wrong?.name ?? outcome}): ${wrong?.message ?? ''} Run "holdfast operator refresh --config operator.json"`,
      {
        ...wrong?.evidence,
      },
    );
  return trusted.entry;
}

/** Finds the files that the entry names, by their digests, and the transcripts of the fleets' ceremonies. */
function evidenceOf(entry: FleetEntry, { fleets }: OperatorConfig, extraFiles: readonly string[]) {
  const evidence = new Map<string, Uint8Array>();
  const put = (name: string, bytes: Uint8Array): string => {
    const existing = evidence.get(name);
    const free =
      existing === undefined || hash(existing) === hash(bytes) ? name : `${hash(bytes).slice(0, 8)}-${name}`;
    evidence.set(free, bytes);
    return free;
  };
  const known = [
    ...fleets.flatMap((fleet) => [
      ...[...fleet.evidence, ...fleet.attestations].map(({ file }) => file),
      fleet.transcript,
      ...fleet.successions,
    ]),
    ...extraFiles,
  ];
  const byDigest = new Map(known.map((file) => [hash(Buffer.from(readBytes(file))), file]));
  const names = new Map<string, string>();
  for (const named of filesNamedBy(entry)) {
    const file =
      byDigest.get(named.digest) ??
      fail('configuration', 'the entry names a file that is missing: pass it with --files', {
        about: named.about,
        url: named.url,
        digest: named.digest,
      });
    names.set(named.digest, put(nameOf(named), readBytes(file)));
  }
  const transcripts: About['transcripts'] = fleets.flatMap(({ transcript }) => {
    const derivedFleets =
      verifyTranscript(readText(transcript, { key: 'fleets.transcript' })).entry?.fleets ?? [];
    return derivedFleets
      .filter(({ fleet }) => entry.fleets.some((candidate) => candidate.fleet.id === fleet.id))
      .map(({ fleet }) => {
        const bytes = readBytes(transcript);
        return {
          fleet: fleet.id,
          file: `files/${names.get(hash(bytes)) ?? put(`transcript-${fleet.id.slice(0, 8)}.jsonl`, bytes)}`,
        };
      });
  });
  for (const bytes of fleets.flatMap(({ successions }) => successions.map(readBytes)))
    if (!names.has(hash(bytes))) put(`succession-${hash(bytes).slice(0, 8)}.jsonl`, bytes);
  return { evidence, transcripts };
}

function readBytes(file: string): Uint8Array {
  return existsSync(file)
    ? new Uint8Array(readFileSync(file))
    : fail('configuration', `${file} is not there`, { name: basename(file) });
}

function authoritiesOf({ nodesAuthorityFile, witness }: OperatorConfig): string | undefined {
  const files = [nodesAuthorityFile, witness.authorityFile].filter((file) => file !== undefined);
  return files.length === 0
    ? undefined
    : [...new Set(files)].map((file) => readText(file, { key: 'an authority' })).join('');
}

function pageIn(file: string): Uint8Array {
  if (existsSync(file)) return new Uint8Array(readFileSync(file));
  return fail('configuration', 'the page that verifies in a browser is missing: check --page', { file });
}

/** Asks all nodes for their certificates. Leaves out nodes that do not answer, with a note. */
async function certificatesOf(
  entry: FleetEntry,
  say: (line: string) => void,
): Promise<PublicationInput['certificates']> {
  const nodes = signingFleets(entry).flatMap(({ fleet, nodes }) =>
    nodes.map(({ name, url }) => ({ fleet: fleet.id, node: name, url })),
  );
  const certificates = await Promise.all(
    nodes.map(async ({ fleet, node, url }) => {
      const pem = await fetchCertificate(url).then(
        (certificates) => certificates.toString(),
        () => undefined,
      );
      if (pem === undefined) say(`note: ${node} shows no TLS certificate at ${url}: it is left out`);
      return pem === undefined ? [] : [{ fleet, node, pem }];
    }),
  );
  return certificates.flat();
}
