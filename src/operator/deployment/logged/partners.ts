/**
 * Reads the partners of a logged deployment (witness, standby witness and cosigners) from the deployment file, or
 * from their offers: the files with their keys and URLs.
 */

import { existsSync } from 'node:fs';
import { readText } from '#platform/system';
import { fail } from '#protocol/base';
import { parseVkey } from '#protocol/notes';
import { type Offer, ownLogPaths, readOffer } from '#transparency/witness';
import { acmeAuthority } from '../certificates/acme.ts';
import type { Deployment } from '../deployment.ts';
import { LOG_KEYS } from '../layout.ts';

type LogOffer = Offer & { readonly log: NonNullable<Offer['log']> };
export type OwnLog = NonNullable<NonNullable<Deployment['logged']>['log']>;

interface Cosigner extends Pick<Offer, 'vkey' | 'url' | 'authority'> {
  /** The URL at which the cosigner serves its checkpoints to auditors. */
  readonly monitoringUrl: string;
  /** Whether the cosigner runs Holdfast, and so joins the log with the operator's request.json. */
  readonly joins: boolean;
}

export interface Partners {
  readonly witness: LogOffer;
  readonly standby: LogOffer | undefined;
  readonly cosigners: readonly Cosigner[];
}

/**
 * Returns the `logged` section of the deployment file.
 * @throws `configuration` unless it describes a complete logged deployment
 */
export function loggedOf({ file, level, logged }: Deployment) {
  if (level !== 'logged' || (logged?.witness ?? logged?.log) === undefined)
    return fail(
      'configuration',
      `${file}: set "level: logged", and name the witness's offer or your own log in "logged"`,
    );
  return logged?.cosigners === undefined
    ? fail(
        'configuration',
        `${file}: logged.cosigners: name the witnesses that have agreed to cosign your log`,
      )
    : { ...logged, cosigners: logged.cosigners };
}

/**
 * Reads the offer of the operator's own log. Its keys are permanent, but its address and certificate follow the
 * deployment file.
 * @throws `missing`
 */
export function readOwnLog(deployment: Deployment, { url, operatorPort }: OwnLog): LogOffer {
  const paths = ownLogPaths(deployment.at(LOG_KEYS), url);
  if (![paths.offer, paths.request].every(existsSync))
    fail(
      'missing',
      `${deployment.at(LOG_KEYS)} has no keys or no certificate for ${url}. Run: holdfast deploy log`,
    );
  const { log = fail('configuration', `${paths.offer} is not the offer of a log`), ...offer } = readOffer(
    paths.offer,
  );
  const authority = deployment.tls.acme ? acmeAuthority(deployment) : readText(paths.selfSigned);
  const operatorUrl = `https://${new URL(url).hostname}:${operatorPort}`;
  return { ...offer, url, ...(authority && { authority }), log: { ...log, operatorUrl } };
}

function readWitness(deployment: Deployment): LogOffer {
  const { log: own, witness: path = '' } = loggedOf(deployment);
  if (own) return readOwnLog(deployment, own);
  const { log, ...offer } = readOffer(deployment.at(path));
  return log === undefined
    ? fail(
        'configuration',
        `${deployment.file}: logged.witness: ${path} is the offer of a cosigner. A witness makes its own with --log`,
      )
    : { ...offer, log };
}

/**
 * Reads and checks the offers of all partners.
 * @throws `configuration` naming the invalid offer
 */
export function readPartners(deployment: Deployment): Partners {
  const { at, file } = deployment;
  const logged = loggedOf(deployment);
  const witness = readWitness(deployment);
  const cosigners = logged.cosigners.map((given): Cosigner => {
    if (typeof given !== 'string')
      return {
        vkey: given.key,
        url: given.url,
        monitoringUrl: given.monitoringUrl ?? given.url,
        joins: false,
      };
    const { type: _, log: __, ...offer } = readOffer(at(given));
    return { ...offer, monitoringUrl: offer.url, joins: true };
  });
  const standby = logged.standby && readStandbyWitness(deployment, logged.standby.offer, witness.log);
  const names = [witness, ...cosigners, ...(standby ? [standby] : [])].map(
    ({ vkey }) => parseVkey(vkey).name,
  );
  const twice = names.find((name, i) => names.indexOf(name) !== i);
  if (twice !== undefined)
    fail(
      'configuration',
      `${file}: logged: two offers are from ${twice}, and each must be of another organisation`,
    );
  return { witness, standby, cosigners };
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
