/** Sets up the witness and the cosigner of a rehearsal, with the same commands that real organisations run. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { readJson, readText, writeAtomically } from '#platform/system';
import { jsonText } from '#protocol/base';
import { type Authority, certify, keyOfRequest } from '../../authority.ts';
import { validFor } from '../../deployment/certificates/certificates.ts';
import { merged } from '../../deployment/hosts/configs.ts';
import { REQUEST_FILE } from '../../deployment/layout.ts';
import { type FleetLayout, type Member, TRANSPARENCY_FILES } from '../../local/layout.ts';
import { runHoldfast } from '../fleet/publish.ts';

const LOOPBACK = '127.0.0.1';

export const offerOf = (partner: string): string => `${partner}/offer.json`;
const keepsLog = ({ name }: Member): boolean => name === TRANSPARENCY_FILES.witness;

/**
 * Makes the offers (keys and URLs) of the witness and the cosigner. It can be run again, and replaces no key.
 * @param authority the CA that issues their TLS certificates
 */
export async function makeOffers(
  { folder, witnesses }: FleetLayout,
  operatorPort: number,
  authority: Authority,
): Promise<void> {
  const ca = join(folder, TRANSPARENCY_FILES.authority);
  writeAtomically(ca, authority.certificate);
  // Raise the rate limit for each address, because all clients have the same address here.
  const listener = { public: { host: LOOPBACK, requestsPerMinute: 1_000_000 } };
  const log = { operator: { host: LOOPBACK }, evidenceInternal: true };
  for (const partner of witnesses) {
    const { name, url, config } = partner;
    const role = keepsLog(partner) ? ['--log', '--operator-port', `${operatorPort}`] : [];
    const init = ['witness', 'init', '--url', url, ...role, '--ca', ca, '--softhsm', '--config', config];
    await runHoldfast(init, partner.folder);
    const publicKey = keyOfRequest(readText(join(partner.folder, 'tls.csr')));
    const certificate = await certify(authority, { name, publicKey, hosts: [LOOPBACK] }, validFor(3650));
    writeAtomically(join(partner.folder, 'tls.pem'), certificate);
    writeAtomically(
      config,
      jsonText(merged(readJson(config), { ...listener, ...(keepsLog(partner) && { log }) })),
    );
  }
}

/** Has each partner join the log, unless it has joined already. */
export async function joinPartners({ folder, witnesses }: FleetLayout): Promise<void> {
  for (const partner of witnesses) {
    const joined = join(partner.folder, REQUEST_FILE);
    if (existsSync(joined)) continue;
    const request = join(folder, REQUEST_FILE);
    await runHoldfast(['witness', 'join', request, '--yes', '--config', partner.config], partner.folder);
    writeAtomically(joined, readText(request));
  }
}
