/**
 * The secrets in the folder `operator`: the TLS key by which the witness knows this machine, and the PIN of
 * the token that countersigns. Neither signs an entry or a root.
 */
import { createPrivateKey, sign, X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { generateIdentity, identityToRecipient } from 'age-encryption';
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

/** Ceremonies encrypt the PIN to it, so that their folders hold no secret. */
export async function machineRecipient(deployment: Deployment): Promise<string> {
  const file = identityFile(deployment);
  await withDeploymentLock(deployment, async () => {
    if (!existsSync(file)) writeAtomically(file, `${await generateIdentity()}\n`);
  });
  return identityToRecipient(identityOf(deployment));
}

/** By this a witness knows the operator. */
export const operatorTlsDigest = ({ at }: Deployment): string =>
  spkiDigest(new X509Certificate(readText(at(`${OPERATOR}/tls.pem`))));

/** Writes what is missing or outdated, once a ceremony has made the operator's tokens. */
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
  // The identity may have been removed, after the PIN was sealed with systemd-creds.
  if (existsSync(identityFile(deployment))) {
    const pin = await openCards(readFileSync(pinFile), new Secret(identityOf(deployment)));
    writeAtomically(path(`credentials/${CREDENTIAL}`), `${pin}\n`);
  }
  const hadKey = existsSync(path('tls-key.pem'));
  const publicKey = makeKeyFile(path('tls-key.pem'));
  if (hadKey && existsSync(path('tls.pem'))) return;
  const key = createPrivateKey(readFileSync(path('tls-key.pem')));
  // The witness compares only the key, so this certificate has no issuer and no end.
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
