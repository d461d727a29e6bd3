/**
 * The step that makes a request for a TLS certificate (PKCS #10, RFC 2986), for a certification authority.
 * The node's TLS key signs it in its token, and it asks for the host name in the node's address.
 */

import { NODE_KEYS } from '#hsm/config';
import { parseCertificateRequest, requestCertificate } from '#hsm/provisioning';
import type { RecordedFacts, Step } from '../plan.ts';
import { requireToken, type TokenFolder } from './create-key.ts';
import { keyStepId, misuseStepId, publicKeyOf } from './node-token.ts';

export const requestFile = (name: string): string[] => [name, 'tls.csr'];
export const requestStepId = (name: string): string => `${name}/tls-request`;

/**
 * Makes a request for a TLS certificate. The certificate may come later and from elsewhere, because clients'
 * trust does not depend on it.
 */
export function tlsRequestStep(name: string, url: string): Step<TokenFolder> {
  const path = requestFile(name);
  return {
    id: requestStepId(name),
    role: 'operator',
    title: `sign a request for the TLS certificate of ${name} with its TLS key (${path.join('/')})`,
    dependsOn: [keyStepId(name, 'tls'), misuseStepId(name)],
    creates: [path.join('/')],
    execute: async (workspace, recorded) => {
      const sign = (bytes: Uint8Array) => requireToken(workspace, name).sign(NODE_KEYS.tls, bytes);
      workspace.write(path, await requestCertificate(publicKeyOf(recorded, name, 'tls'), url, sign));
    },
    readBack: async (workspace) => {
      const request = workspace.read(...path);
      return request === undefined ? undefined : { request, ...(await parseCertificateRequest(request)) };
    },
    postconditions: [
      {
        must: 'it is for the TLS key that was read back',
        holds: ({ publicKey }, recorded) => publicKey === recorded.get(keyStepId(name, 'tls'))?.['publicKey'],
      },
      { must: 'the TLS key signed it', holds: ({ verifies }) => verifies === true },
    ],
  };
}

/** Returns the signed requests by file name. */
export function requestsOf(
  names: readonly string[],
  recorded: RecordedFacts,
): Readonly<Record<string, string>> {
  return Object.fromEntries(
    names.map((name) => [
      requestFile(name).join('/'),
      String(recorded.get(requestStepId(name))?.['request']),
    ]),
  );
}
