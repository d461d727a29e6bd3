/** The witness and the third parties of a logged deployment, from the offers that they sent. */
import { type Offer, readOffer } from '#platform/deployment';
import { fail } from '#protocol/base';
import { parseVkey } from '#protocol/trust';
import type { Deployment } from '../deployment.ts';

export type Logged = NonNullable<Deployment['logged']>;

export interface Partners {
  readonly witness: Offer & { readonly log: NonNullable<Offer['log']> };
  readonly thirdParties: readonly Offer[];
}

/** @throws `configuration` unless the file describes a logged deployment */
export function loggedOf({ file, level, logged }: Deployment): Logged {
  return level === 'logged' && logged !== undefined
    ? logged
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
      `${file}: logged.witness: ${logged.witness} is the offer of a third party. A witness makes its own with --log`,
    );
  const thirdParties = logged.thirdParties.map((path) => readOffer(at(path)));
  const names = [witness, ...thirdParties].map(({ vkey }) => parseVkey(vkey).name);
  const twice = names.find((name, i) => names.indexOf(name) !== i);
  if (twice !== undefined)
    fail(
      'configuration',
      `${file}: logged: two offers are from ${twice}, and each must be of another organisation`,
    );
  return { witness: { ...witness, log }, thirdParties };
}
