/**
 * Implements `holdfast appliance retire`: proves to a replaced host that its successor has taken over, and saves
 * the host's proof that it destroyed its keys.
 */
import type { Takeover } from '#appliance/custody';
import { fail, fromBase64url } from '#protocol/base';
import { destroyedStatement, LACKING_UNKNOWN } from '#protocol/spares';
import { verifyP256 } from '#protocol/statements';
import { askHost, reachHost } from '../../appliance/custody-calls.ts';
import { successionIn } from '../../ceremony/steps/existing-fleet.ts';
import type { Signer } from '../../signer.ts';
import type { CeremonyHistory } from '../ceremonies/history.ts';
import type { Deployment } from '../deployment.ts';

export interface RetireOptions {
  readonly signer: Signer;
  /** The URL of the replaced host's agent, if that has moved. */
  readonly agent?: string;
  /** Whether to stop the host although its successor lacks shares. */
  readonly stop?: boolean;
}

/**
 * Retires the host of a replaced token.
 * @param token the name of the replaced token
 * @throws `not-allowed` if the host has stopped, but must keep its keys
 */
export async function retireHost(
  { sites }: Deployment,
  ceremonies: CeremonyHistory,
  token: string,
  { signer, agent: url, stop }: RetireOptions,
): Promise<void> {
  const replaced = sites.flatMap(({ name: site }) =>
    Array.from({ length: ceremonies.tokensOf(site).replaced }, (_, incarnation) => ({
      site,
      incarnation,
      name: ceremonies.nameOf(site, incarnation),
    })),
  );
  const known = replaced.map(({ name }) => name).join(', ') || 'none';
  const { site, incarnation } =
    replaced.find(({ name }) => name === token) ??
    fail('not-allowed', `${token} has not been replaced. Replaced tokens: ${known}`);
  const { active, succession: file = '' } = ceremonies.tokensOf(site);
  const hostOf = (name: string) =>
    ceremonies.tpmCustodyOf(name)?.published.host ?? fail('not-allowed', `${name} is not in TPM custody`);

  const old = await reachHost({ ...hostOf(token), ...(url !== undefined && { url }) }, signer);
  const successor = await reachHost(hostOf(active), signer);
  const takeover = await askHost<Takeover>(successor.access, 'proveTakeover', file);
  const isUnknown = takeover.lacking === LACKING_UNKNOWN;
  const cause = isUnknown
    ? `${active} began to vote by a readmission or a restore, so it cannot know which shares ${token} has`
    : `${active} lacks ${takeover.lacking} shares that ${token} may have`;
  const advice = isUnknown
    ? 'Waiting does not help'
    : 'Bring all other nodes up, and try again in ten minutes';
  if (takeover.lacking > 0 && !stop)
    fail(
      'not-allowed',
      `${cause}. ${advice}. With --stop, ${token} stops for good all the same, and keeps its keys`,
    );
  const signature =
    (await askHost<string | undefined>(old.access, 'retire', { succession: file, takeover })) ??
    fail('not-allowed', `${token} has stopped for good, but keeps its keys, because ${cause}`);

  // Verify the proof now, because the log would refuse every later entry if it contained an invalid proof.
  const { fleet, node, incarnations } = successionIn(ceremonies.entry, file).succession;
  const own = incarnations[incarnation] ?? fail('alarm', 'a replaced token is not in the succession file');
  if (!verifyP256(own.identityKey, destroyedStatement(fleet.id, node, own), fromBase64url(signature)))
    fail('not-signed', `the host of ${token} answered with a proof that does not verify`);
  ceremonies.records.saveDestroyed(token, { node, incarnation, signature });
}
