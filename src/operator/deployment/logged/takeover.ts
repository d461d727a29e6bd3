/**
 * Collects and stores the evidence with which a standby replaces the witness (docs/operate/witness.md).
 *
 *   roots/<version>.takeover.json   the cosigners' statements and the log, for the root of the takeover
 */

import { existsSync } from 'node:fs';
import { writeAtomically } from '#platform/system';
import { fail, jsonText } from '#protocol/base';
import { formatNote } from '#protocol/notes';
import {
  hasAttested,
  hasReplaced,
  isTakeoverOf,
  requireStandbyWitness,
  silenceFor,
  standbyWitnessOf,
} from '#protocol/publishing';
import type { Root } from '#protocol/trust';
import type { Takeover } from '#transparency/witness';
import {
  askCosigners,
  checkpointsOf,
  readTakeover,
  statementsIn,
  summariseReports,
} from '#transparency/witness';
import { rebuildLog } from '../../publish/rebuild-log.ts';
import { OperatorState } from '../../publish/state.ts';
import type { Deployment } from '../deployment.ts';
import { OPERATOR, ROOTS } from '../layout.ts';
import { readPartners } from './partners.ts';
import { signedRoots } from './roots.ts';

const fileAfter = ({ at }: Deployment, before: Root): string =>
  at(`${ROOTS}/${before.version + 1}.takeover.json`);

function savedAfter(deployment: Deployment, before: Root): Takeover | undefined {
  const file = fileAfter(deployment, before);
  return existsSync(file) ? readTakeover(file) : undefined;
}

/** If the current witness took over as a standby, returns the last root that names it as the standby. */
export function replacedRoot(deployment: Deployment): Root | undefined {
  const { rootKey } = readPartners(deployment).witness.log;
  return signedRoots(deployment).findLast((root) => standbyWitnessOf(root)?.rootKey === rootKey);
}

/** Returns the saved evidence for request.json, if this root is a takeover. */
export function takeoverFor(deployment: Deployment, root: Root): Takeover | undefined {
  const before = signedRoots(deployment).find((candidate) => isTakeoverOf(candidate, root));
  return before && savedAfter(deployment, before);
}

/**
 * Asks the cosigners to attest the witness's silence, and saves their statements with a copy of the log. It can be
 * repeated: cosigners that do not answer keep their earlier statements.
 * @param before the witness's last root
 * @throws `not-allowed` while too few attest the silence; `missing` if the log cannot be rebuilt
 */
export async function collectTakeover(
  deployment: Deployment,
  before: Root,
  nowMs: number,
): Promise<Takeover> {
  const reports = await askCosigners(readPartners(deployment).cosigners, before);
  const saved = savedAfter(deployment, before);
  const silence = silenceFor(before);
  const known = [...(saved?.statements ?? []), ...statementsIn(reports)];
  const statements = before.cosigners.flatMap(
    (cosigner) =>
      known.find((text) => hasReplaced(cosigner, silence, [text])) ??
      known.findLast((text) => hasAttested(cosigner, silence, [text], nowMs)) ??
      [],
  );
  const { threshold } = requireStandbyWitness(before);
  if (statements.length < threshold)
    fail(
      'not-allowed',
      `too few cosigners attest the witness's silence, so the standby cannot take over yet: ${summariseReports(reports)}`,
      { got: statements.length, expected: threshold },
    );

  // Use the largest checkpoint that anybody has: the witness may have admitted an entry that the operator never saw.
  const state = new OperatorState(deployment.at(`${OPERATOR}/state`));
  const seen = [saved?.checkpoint, state.seen(before.log), ...reports.map(({ checkpoint }) => checkpoint)];
  const [
    largest = fail('missing', "neither the operator's state nor a cosigner has a checkpoint of the log"),
  ] = checkpointsOf(before, seen).sort((a, b) => b.size - a.size);
  const takeover: Takeover = {
    roots: signedRoots(deployment).flatMap(({ version, text }) => (version <= before.version ? text : [])),
    statements,
    checkpoint: formatNote(largest.note),
    entries: await rebuildLog(state.allSubmitted, largest),
  };
  writeAtomically(fileAfter(deployment, before), jsonText(takeover), { isPublic: true });
  return takeover;
}
