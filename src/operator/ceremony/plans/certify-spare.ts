/**
 * The ceremony in which a site in TPM custody certifies the spare that propose-spare.ts made, once the proposal has
 * waited in the log.
 */
import { changeId, spareChange } from '#protocol/attestation';
import { fromBase64url } from '#protocol/base';
import { parseEntry } from '#protocol/fleet';
import * as v from '#protocol/schema';
import { logAccess } from '../../appliance/wait-proof.ts';
import { attendedParameters, DISTINCT_PARTICIPANTS, hasDistinctParticipants } from '../participants.ts';
import {
  entryLine,
  existingToken,
  firstSuccessionIn,
  identifyNodeStep,
  successionIn,
} from '../steps/existing-fleet.ts';
import { waitedSpareSteps } from '../steps/spare.ts';
import { custodySteps } from '../steps/tpm-custody.ts';
import { withdrawalParameters, withdrawalPlanOf, withdrawalSteps } from '../steps/withdrawal.ts';
import { type Certifying, certifyingKind } from './certifying.ts';
import type { CeremonyKind } from './kind.ts';
import { parametersParser } from './parameters.ts';

export const CERTIFY_SPARE = 'certify-spare';

const parse = parametersParser(
  v.pipe(
    v.strictObject({
      ...attendedParameters,
      entry: entryLine,
      /** The node's newest succession file, unless its first token is active. */
      succession: v.optional(v.string()),
      certifier: existingToken,
      spare: existingToken,
      change: spareChange,
      log: logAccess,
      /** Present if the change replaces a spare. */
      withdrawal: v.optional(withdrawalParameters),
    }),
    v.check((params) => hasDistinctParticipants(params), DISTINCT_PARTICIPANTS),
  ),
);

function read(params: ReturnType<typeof parse>): Certifying {
  const { succession, certifier, spare, change, log, withdrawal } = params;
  const entry = parseEntry(params.entry);
  const member =
    succession === undefined ? firstSuccessionIn(entry, certifier.name) : successionIn(entry, succession);
  const keys = {
    identityKey: fromBase64url(change.identityKey),
    sealingKey: fromBase64url(change.sealingKey),
  };
  const plan = { ...member, certifier: certifier.name, spare: spare.name };
  const wait = { log, change: changeId(plan.succession.fleet.id, change), replaces: change.replaces };
  const identifying = [
    identifyNodeStep(plan.spare, keys, 'the proposal'),
    ...custodySteps([spare], () => ({ entry, keys })),
  ];
  return {
    title: `${plan.spare} becomes the spare of ${plan.node.name}`,
    entry,
    plan,
    existing: [certifier, spare],
    steps: withdrawal
      ? withdrawalSteps(withdrawalPlanOf({ ...plan, keys, wait }, entry, withdrawal), identifying)
      : waitedSpareSteps(plan, identifying, { keys, wait }),
  };
}

export const certifySpareKind: CeremonyKind = certifyingKind(
  { name: CERTIFY_SPARE, description: 'certify a spare in TPM custody that has waited in the log' },
  parse,
  read,
);
