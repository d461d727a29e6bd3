/** The witness, its standby and the cosigners of a logged deployment, from the offers that they sent. */

import { fail } from '#protocol/base';
import { parseVkey } from '#protocol/notes';
import { type Offer, readOffer } from '#transparency/witness';
import type { Deployment } from '../deployment.ts';

type LogOffer = Offer & { readonly log: NonNullable<Offer['log']> };

export interface Partners {
  readonly witness: LogOffer;
  readonly standby: LogOffer | undefined;
  readonly cosigners: readonly Offer[];
}

/** @throws `configuration` unless the file describes a logged deployment */
export function loggedOf({ file, level, logged }: Deployment) {
  return level === 'logged' && logged?.witness !== undefined && logged.cosigners !== undefined
    ? { ...logged, witness: logged.witness, cosigners: logged.cosigners }
    : fail('configuration', `${file}: set "level: logged", and name the witness's offer in "logged"`);
}

/** @throws `configuration` naming the offer that does not fit */
export function readPartners(deployment: Deployment): Partners {
  const { at, file } = deployment;
  const logged = loggedOf(deployment);
  const { log, ...witness } = readOffer(at(logged.witness));
  if (log === undefined)
    return fail(
      'configuration',
      `${file}: logged.witness: ${logged.witness} is the offer of a cosigner. A witness makes its own with --log`,
    );
  const cosigners = logged.cosigners.map((path) => readOffer(at(path)));
  const standby = logged.standby && readStandbyWitness(deployment, logged.standby.offer, log);
  const names = [witness, ...cosigners, ...(standby ? [standby] : [])].map(
    ({ vkey }) => parseVkey(vkey).name,
  );
  const twice = names.find((name, i) => names.indexOf(name) !== i);
  if (twice !== undefined)
    fail(
      'configuration',
      `${file}: logged: two offers are from ${twice}, and each must be of another organisation`,
    );
  return { witness: { ...witness, log }, standby, cosigners };
}

function readStandbyWitness({ at, file }: Deployment, path: string, witness: LogOffer['log']): LogOffer {
  const { log, ...offer } = readOffer(at(path));
  if (log?.rootKey === witness.rootKey)
    fail('configuration', `${file}: logged.standby is the witness itself. For a takeover, remove "standby"`);
  if (log === undefined || parseVkey(log.vkey).name !== parseVkey(witness.vkey).name)
    return fail(
      'configuration',
      `${file}: logged.standby: ${path} is not for this log. A standby makes its offer with --standby`,
    );
  return { ...offer, log };
}
