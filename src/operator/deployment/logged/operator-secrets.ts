/**
 * Writes the secrets in the folder `operator`: the TLS key that authenticates this machine to the witness, and the
 * PIN of the token that countersigns. Neither can sign an entry or a root.
 */
import { createPrivateKey, sign, X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import {
  NO_END_MS,
  readSecret,
  readText,
  spkiDigest,
  writeAtomically,
  writeCertificate,
} from '#platform/system';
import { Secret } from '#protocol/base';
import { makeKeyFile } from '#transparency/witness';
import { openCards } from '../../ceremony/cards/encryption.ts';
import { machinePinFile } from '../../ceremony/steps/signing-token.ts';
import type { CeremonyHistory } from '../ceremonies/history.ts';
import { type Deployment, LOGGED_ROLES } from '../deployment.ts';
import { OPERATOR, withDeploymentLock } from '../layout.ts';

export const CREDENTIAL = 'holdfast-operator';

const identityFile = ({ at }: Deployment): string => at(`${OPERATOR}/machine.key`);
const identityOf = (deployment: Deployment): string =>
  readSecret(identityFile(deployment), 'the age identity');

/**
 * Returns this machine's age recipient, and creates its identity if needed. Ceremonies encrypt the countersigning
 * PIN to it, so that their folders hold no secret.
 */
export async function machineRecipient(deployment: Deployment): Promise<string> {
  const file = identityFile(deployment);
  await withDeploymentLock(deployment, async () => {
    if (!existsSync(file)) writeAtomically(file, `${await generateX25519Identity()}\n`);
  });
  return identityToRecipient(identityOf(deployment));
}

/** Returns the digest of the operator's TLS key, by which a witness recognises the operator. */
export const operatorTlsDigest = ({ at }: Deployment): string =>
  spkiDigest(new X509Certificate(readText(at(`${OPERATOR}/tls.pem`))));

/**
 * Writes the operator's PIN, TLS key and certificate if they are missing or outdated, once a ceremony has made the
 * operator's tokens.
 */
export async function writeOperatorSecrets(
  deployment: Deployment,
  ceremonies: CeremonyHistory,
): Promise<void> {
  const path = (name: string): string => deployment.at(`${OPERATOR}/${name}`);
  const pinFile = ceremonies.all
    .flatMap(({ folder, verified }) =>
      verified ? join(folder, machinePinFile(LOGGED_ROLES.publishing[1])) : [],
    )
    .findLast((file) => existsSync(file));
  if (pinFile === undefined) return;
  // Decrypt the PIN only if the age identity exists. The operator may have deleted it after sealing the PIN
  // with systemd-creds.
  if (existsSync(identityFile(deployment))) {
    const pin = await openCards(readFileSync(pinFile), new Secret(identityOf(deployment)));
    writeAtomically(path(`credentials/${CREDENTIAL}`), `${pin}\n`);
  }
  const hadKey = existsSync(path('tls-key.pem'));
  const publicKey = makeKeyFile(path('tls-key.pem'));
  if (hadKey && existsSync(path('tls.pem'))) return;
  const key = createPrivateKey(readFileSync(path('tls-key.pem')));
  // The witness compares only the key, so this certificate is self-signed and never expires.
  const certificate = await writeCertificate(
    {
      kind: 'leaf',
      issuer: 'operator',
      subject: 'operator',
      notBeforeMs: 0,
      notAfterMs: NO_END_MS,
      publicKey,
    },
    async (bytes) => sign('sha256', bytes, { key, dsaEncoding: 'ieee-p1363' }),
  );
  writeAtomically(path('tls.pem'), `${certificate}\n`);
}
