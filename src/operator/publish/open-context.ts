/**
 * Opens everything that a command needs from the operator's configuration, and closes it in reverse order.
 */

import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { withoutHosts } from '#appliance/settings';
import type { PinOptions } from '#hsm/config';
import { readText } from '#platform/system';
import { type FirmwareChange, firmwareId } from '#protocol/attestation';
import { type Clock, fail, systemClock } from '#protocol/base';
import type { PublishedCustody } from '#protocol/fleet';
import { signNote } from '#protocol/notes';
import { hash, verifyP256 } from '#protocol/statements';
import { entryText } from '#protocol/trust';
import { newestOf, readRoots } from '#transparency/witness';
import { changedSuccessions, namesIn } from '../ceremony/plans/kind.ts';
import { verifyTranscript } from '../ceremony/transcript/verify.ts';
import { connectNodes } from '../clients/nodes.ts';
import { connectWitness } from '../clients/witness.ts';
import type { OperatorConfig } from '../config.ts';
import { openCosigningKey, openTls, signWithReleaseKeys } from '../keys.ts';
import { withAttestations } from './attestations.ts';
import type { OperatorContext, Progress, Roots } from './context.ts';
import { fleetsOf, mergeSuccessions, type PlannedFleet, withUrls } from './draft.ts';
import { OperatorState } from './state.ts';

type FleetConfig = OperatorConfig['fleets'][number];

export interface ContextDependencies {
  readonly report: (progress: Progress) => void;
  /** Receives reports while the command waits for PINs. */
  readonly logger: PinOptions['logger'];
  readonly releasePin?: PinOptions['cardsPin'];
  readonly clock?: Clock;
}

/**
 * Runs `work` with an open context, and then closes it.
 * @throws `configuration`, and errors of the tokens; nothing is left open then
 */
export async function withContext<T>(
  config: OperatorConfig,
  { report, logger, releasePin, clock = systemClock }: ContextDependencies,
  work: (context: OperatorContext) => Promise<T>,
): Promise<T> {
  await using closers = new AsyncDisposableStack();
  // The abort signal is never fired, because a process signal ends the whole process anyway.
  const pinOptions = { logger, stop: new AbortController().signal };
  const roots = rootsIn(config);
  const fleets = config.fleets.flatMap(plannedOf);
  const cosigning = closers.adopt(
    await openCosigningKey(config, roots.latest.operator, pinOptions),
    (opened) => opened.close(),
  );
  const tls = closers.adopt(await openTls(config, pinOptions), (opened) => opened.close());
  const witness = closers.adopt(connectWitness(config, tls.credentials), (access) => access.close());
  const nodes = closers.adopt(connectNodes(config), (connections) => connections.close());
  return await work({
    roots,
    state: new OperatorState(config.stateDir),
    witness,
    nodes,
    fleets,
    validDays: config.validDays,
    sharedLog: config.sharedLog,
    keepRunningReleases: config.keepRunningReleases,
    minCosigners: config.minCosigners,
    cosignaturesLimitMs: config.cosignaturesLimitMs,
    release: (entry) =>
      signWithReleaseKeys(
        config,
        roots.latest.release,
        (vkey, signBytes) => signNote(entryText(entry), vkey, signBytes),
        { ...pinOptions, cardsPin: releasePin },
      ),
    isReleaseUnattended: config.release.every(({ pin }) => pin === undefined || pin.credential !== undefined),
    cosign: cosigning.sign,
    verify: verifyP256,
    clock,
    sleep: (ms) => sleep(ms),
    report,
  });
}

/**
 * Returns the fleets that a ceremony made, with keys derived from its transcript, and their published
 * evidence.
 */
export function plannedOf({
  transcript,
  measurements,
  evidence,
  attestations,
  weight,
  state,
  urls = {},
  successions,
  hosts,
  custody = [],
  waiting = [],
  proposed = [],
  policy,
  firmwares = [],
  destroyed,
}: Omit<FleetConfig, 'custody' | 'waiting'> & Partial<FleetConfig>): PlannedFleet[] {
  const { entry, successions: first = [] } = verifyTranscript(
    readText(transcript, { key: 'fleets.transcript' }),
  );
  if (entry === undefined)
    return fail('configuration', 'fleets.transcript: this ceremony made no fleet', { transcript });
  const published = evidence.map(({ about, url, file }) => ({
    about,
    digest: hash(readFileSync(file)),
    url,
  }));
  const unknown = Object.keys(urls).find(
    (name) => !entry.fleets.some(({ nodes }) => namesIn(nodes).includes(name)),
  );
  if (unknown !== undefined) fail('configuration', `fleets.urls: this fleet has no node ${unknown}`);
  const share = weight !== undefined && { weight };
  const known = entry.fleets.flatMap(({ nodes }) => nodes.map(({ id }): string => id));
  const spares = successions.flatMap((file) => {
    const found = changedSuccessions(verifyTranscript(readText(file, { key: 'fleets.successions' })));
    return found.length > 0 && found.every(({ node }) => known.includes(node))
      ? found
      : fail('configuration', 'fleets.successions: this ceremony made no spare for this fleet', { file });
  });
  const attested = attestations.map((attestation) => ({
    ...attestation,
    bytes: readFileSync(attestation.file),
  }));
  const enrolled =
    hosts === undefined ? entry : verifyTranscript(readText(hosts, { key: 'fleets.hosts' })).entry;
  if (enrolled === undefined || withoutHosts(enrolled) !== withoutHosts(entry))
    return fail('configuration', 'fleets.hosts: this ceremony enrolled no host of this fleet');
  const held = custody.flatMap(
    (file) =>
      verifyTranscript(readText(file, { key: 'fleets.custody' })).custody ??
      fail('configuration', 'fleets.custody: this ceremony gave no token to a TPM', { file }),
  );
  return fleetsOf(enrolled).map(({ state: _, since: __, ...fleet }) =>
    withAttestations(
      {
        ...withUrls(fleet, urls),
        ...(state && { wantedState: state }),
        measurements,
        evidence: published,
        ...share,
        ...mergeSuccessions(fleet, [...first, ...spares], destroyed),
        ...(held.length > 0 && { custody: held.map((record) => withFirmware(record.published, firmwares)) }),
        ...(waiting.length > 0 && { waiting }),
        ...(proposed.length > 0 && { proposed }),
        ...(policy && { policy }),
      },
      attested,
    ),
  );
}

export function withFirmware(held: PublishedCustody, updates: readonly FirmwareChange[]): PublishedCustody {
  const update = updates.find(({ sealingKey }) => sealingKey === held.sealingKey);
  return update ? { ...held, host: { ...held.host, firmware: firmwareId(update.firmware) } } : held;
}

/** Reads the operator's chain of roots. @throws `configuration` */
export function rootsIn({ rootsDir }: OperatorConfig): Roots {
  const roots = readRoots(rootsDir, 'rootsDir');
  const [first, ...later] = roots;
  return {
    first: first.text,
    chain: later.map(({ text }) => text),
    latest: newestOf(roots),
    logs: roots.map(({ log }) => log),
  };
}
