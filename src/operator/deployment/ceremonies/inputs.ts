/** Checks before a ceremony that the host files can be generated after it, so that nobody attends in vain. */
import { basename } from 'node:path';
import { say } from '#platform/output';
import { fail, HoldfastError, propertiesOf } from '#protocol/base';
import { tryVerify } from '#protocol/statements';
import { TAKE_OVER } from '../../ceremony/plans/take-over.ts';
import { TLS_RENEWAL } from '../../ceremony/plans/tls-renewal.ts';
import { ownAuthority } from '../certificates/certificates.ts';
import { LOGGED_ROLES } from '../deployment.ts';
import { isPublished, publisherOf } from '../fleet-lineage/links.ts';
import { Generation } from '../generate.ts';
import { ROOTS, readAuthority, SNAPSHOT_SECRET } from '../layout.ts';
import { signedRoots } from '../logged/roots.ts';
import { requireSameAccounts } from '../plan/accounts.ts';
import { requireSupportedRelease } from '../release/supported.ts';
import { lacksSharedSecret } from '../snapshots/secrets.ts';
import type { Context } from './later-ceremonies.ts';

/** The ceremonies that give a node another TLS key, so that it needs a new certificate. */
const NEW_CERTIFICATE = [TAKE_OVER, 'replace-node', TLS_RENEWAL];

/**
 * Refuses a ceremony if an input for the generated files is missing or invalid.
 * @param wanted the ceremony's parameters
 * @throws the error that writing the files would end with
 */
export function requireInputs(context: Context, kind: string, wanted: object): void {
  try {
    checkInputs(context, kind, wanted);
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    fail(
      error.code,
      `nothing was done, because no files could be written afterwards: ${error.message}`,
      error.evidence,
      error,
    );
  }
}

function checkInputs(context: Context, kind: string, wanted: object): void {
  const { deployment, ceremonies, release } = context;
  for (const key of ['tls', 'login'] as const) {
    const { caFile } = deployment[key];
    if (caFile !== undefined) readAuthority(deployment.at(caFile), `${key}.caFile`);
  }
  requireSupportedRelease(release);
  if (ceremonies.nextNumber === 1) return;
  requireSameAccounts(context);
  requireRoots(context);
  warnOfLostCeremony(context);
  if (propertiesOf(wanted)['keys'] === 'make' && lacksSigningShares(context)) return;
  const { plan } = new Generation(context, { isPreview: true });
  if (NEW_CERTIFICATE.includes(kind) || plan.hosts.some(({ certificate }) => certificate === 'issue'))
    ownAuthority(deployment);
  if (plan.hosts.length > 0 && lacksSharedSecret(deployment))
    say(`warning: ${SNAPSHOT_SECRET} is missing, so nodes with the new files give no snapshots: put it back`);
}

/**
 * Whether the share file of a signing token is lost. The loss must not block the ceremony that replaces the key.
 */
const lacksSigningShares = ({ ceremonies }: Context): boolean =>
  [ceremonies.signingToken, ...LOGGED_ROLES.publishing].some(
    (token) => ceremonies.hasCards(token) && tryVerify(() => ceremonies.custodyOf(token)) === undefined,
  );

/** Requires the signed roots of a published fleet. Without them it would get the files of a pinned fleet. */
function requireRoots({ deployment }: Context): void {
  if (deployment.level === 'logged' && isPublished(deployment) && signedRoots(deployment).length === 0)
    fail(
      'missing',
      `${publisherOf(deployment).at(ROOTS)} is missing: "holdfast deploy generate" gets it from the witness`,
    );
}

function warnOfLostCeremony({ ceremonies: { all, folder } }: Context): void {
  const gap = all.findIndex((ceremony, i) => Number.parseInt(basename(ceremony.folder), 10) !== i + 1);
  if (gap >= 0) say(`warning: ${folder} lacks the transcript of ceremony ${gap + 1}: restore it from a copy`);
}
