/** Reports a standby witness, because it is one more party that clients trust. */
import { draftTakeover, rootKeyId, standbyWitnessOf } from '#protocol/publishing';
import type { Root } from '#protocol/trust';
import { errorFinding } from './log-source.ts';
import { type Finding, finding } from './report.ts';

export function auditStandbyWitness(root: Root): Finding[] {
  try {
    const standby = standbyWitnessOf(root);
    if (standby === undefined) return [];
    const { threshold, silenceSeconds } = standby;
    const message = `With the operator, ${draftTakeover(root).witness.name} can take the witness's place.`;
    return [finding('standby', 'noted', message, { key: rootKeyId(standby), threshold, silenceSeconds })];
  } catch (error) {
    return [errorFinding('standby', error)];
  }
}
