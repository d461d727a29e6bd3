/**
 * An observer's signed statement that they have built a release themselves (docs/spec/formats.md, "Build
 * attestation"). With it they can take part in signing the release without bringing their key to the operator's
 * machine.
 */
import { concatBytes, fromBase64url, toBase64url, toId, utf8 } from '#protocol/base';
import { id, struct, text } from '#protocol/fields';
import * as v from '#protocol/schema';
import { tryVerify } from '#protocol/statements';
import { isSignedBy, type Signer } from '../signer.ts';
import { type Release, releaseToSign } from './plans/release-signing-parameters.ts';

export const buildAttestation = v.strictObject({
  release: releaseToSign,
  key: v.nonEmptyText(64),
  signature: v.nonEmptyText(128),
});
export type BuildAttestation = v.Output<typeof buildAttestation>;

const DOMAIN = utf8('holdfast/v1/ceremony/built');
const fields = struct({ version: text(255), platform: text(255), measurement: id });

const bytesOf = ({ version, platform, measurement }: Release): Uint8Array =>
  concatBytes(
    Uint8Array.of(DOMAIN.length),
    DOMAIN,
    fields.write({ version, platform, measurement: toId(measurement) }),
  );

export async function attestBuild(
  { version, platform, measurement }: Release,
  signer: Signer,
): Promise<BuildAttestation> {
  const release = { version, platform, measurement };
  return { release, key: signer.key, signature: toBase64url(await signer.sign(bytesOf(release))) };
}

export const hasBuilt = (key: string, release: Release, signature = ''): boolean =>
  tryVerify(() => isSignedBy(key, bytesOf(release), fromBase64url(signature))) === true;
