/**
 * Enrols a host: checks the endorsement certificate of its TPM, and that this TPM holds the attestation key. The
 * second check convinces only whoever made the challenge, so observers watch it in a ceremony.
 */
import { randomBytes } from 'node:crypto';
import { programsIn, verifyQuote } from '#protocol/attestation';
import { fail, fromBase64url, toBase64url, toId } from '#protocol/base';
import * as v from '#protocol/schema';
import { hash, verifyP256 } from '#protocol/statements';
import {
  attestationKeyOf,
  type Endorsement,
  endorsementSchema,
  makeCredential,
  parseCertificate,
} from '../tpm/endorsement.ts';
import { callAgent, fetchFirmware, fetchQuote } from './client.ts';

export const enrolment = v.object({
  /** The TPM's endorsement certificate: DER, in base64url. */
  certificate: v.string(),
  intermediates: v.exactOptional(v.string()),
  attestationKey: v.string(),
  firmware: v.string(),
  /** The digests of the programs that the firmware runs before the image. */
  firmwarePrograms: v.exactOptional(v.array(v.string())),
  /** The machine's vendor, as the host reports it (unverified). */
  vendor: v.exactOptional(v.string()),
  /** The measurement of the image that ran during enrolment. */
  image: v.string(),
});
export type Enrolment = v.Output<typeof enrolment>;

/** @param given PEM: the endorsement certificate, for a TPM that does not hold it */
export async function fetchEndorsement(url: string, given?: string): Promise<Endorsement> {
  const told = await callAgent({ url }, '/v1/endorsement', endorsementSchema);
  return {
    ...told,
    certificate: toBase64url(parseCertificate(given ?? fromBase64url(told.certificate)).raw),
  };
}

/** Has the TPM decrypt a credential. The credential and the result are in base64url. */
export const activate = async (url: string, text: string): Promise<string> =>
  (await callAgent({ url }, '/v1/challenge', v.object({ text: v.string() }), { text })).text;

/** @throws `not-signed` or `system` if the TPM fails the challenge; `unreachable` */
export async function enrol(url: string, given?: string): Promise<Enrolment> {
  const told = await fetchEndorsement(url, given);
  const key = attestationKeyOf(told);
  const secret = randomBytes(32);
  if ((await activate(url, toBase64url(await makeCredential(told, secret)))) !== toBase64url(secret))
    fail('not-signed', `the TPM at ${url} does not have both its endorsement key and this attestation key`);
  const { quote, nonce } = await fetchQuote(url);
  const { firmware, image, digests } = verifyQuote(quote, key, nonce, verifyP256);
  const firmwarePrograms = programsIn(digests);
  const { vendor } = await fetchFirmware(url);
  const { certificate, intermediates } = told;
  return {
    certificate,
    ...(intermediates && { intermediates }),
    attestationKey: toBase64url(key),
    firmware,
    ...(firmwarePrograms.length > 0 && { firmwarePrograms }),
    ...(vendor && { vendor }),
    image,
  };
}

export const unapprovedPrograms = (
  { firmwarePrograms = [] }: Enrolment,
  approved: readonly string[] = [],
): string[] => firmwarePrograms.filter((digest) => !approved.includes(digest));

/** @throws `not-allowed` naming each program that runs before the image, and that people have not approved */
export async function requireApprovedPrograms(
  url: string,
  host: Enrolment,
  approved?: readonly string[],
): Promise<void> {
  const unapproved = unapprovedPrograms(host, approved);
  if (unapproved.length === 0) return;
  const { events } = await fetchFirmware(url);
  const named = unapproved.map(
    (digest) => `${events.find((event) => event.digest === digest)?.what ?? 'a program'} (${digest})`,
  );
  fail(
    'not-allowed',
    `before the image, the host at ${url} runs ${named.join(', and ')}. That could change the image: remove it from the boot order, or, if it is the vendor's own, add its digest to "appliance.firmwarePrograms"`,
  );
}

/** Describes an enrolled host for the fleet entry. */
export function entryHost(url: string, { certificate, attestationKey, firmware }: Enrolment) {
  const { raw } = parseCertificate(fromBase64url(certificate));
  // A software TPM is recognised by its certificate, which names the TPM's model.
  return {
    url,
    attestationKey,
    endorsement: hash(raw),
    firmware: toId(firmware),
    simulated: raw.includes('swtpm'),
  };
}
