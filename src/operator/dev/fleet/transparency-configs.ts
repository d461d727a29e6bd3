/** The configurations of a development fleet's operator, witness and cosigner. */

import { SOFTHSM_MODULE } from '#hsm/config';
import { spkiOf } from '#platform/system';
import { NO_ID } from '#protocol/base';
import type { Vkey } from '#protocol/notes';
import { hash } from '#protocol/statements';
import type { ConfigFile } from '#transparency/witness';
import type { DevelopmentParameters } from '../../ceremony/plans/development-parameters.ts';
import { FLEET_FILES } from '../../ceremony/steps/development-files.ts';
import type { OperatorConfigFile } from '../../config.ts';
import { TRANSPARENCY_FILES } from '../../local/layout.ts';

const LOOPBACK = '127.0.0.1';
export const TLS_KEY = 'tls-key.pem';
const NAMES = {
  log: 'holdfast.localhost/log',
  witness: 'witness.localhost/holdfast',
  cosigner: 'third-party.localhost/holdfast',
};

export type OverTheAir = NonNullable<DevelopmentParameters['overTheAir']>;

/**
 * Builds the configurations of the witness and the cosigner.
 * @param operatorTls the public key of the operator's TLS certificate, 33 bytes: the log's operator listener
 * accepts it
 */
export function witnessConfigs(
  ports: OverTheAir,
  operatorTls: Uint8Array,
  { log, cosigner }: { readonly log?: Vkey; readonly cosigner?: Vkey },
): { readonly witness: ConfigFile; readonly cosigner: ConfigFile } {
  const witnesses = cosigner === undefined ? [] : [cosignerConfig(cosigner, ports)];
  const witnessed = log === undefined ? [] : [{ vkey: log.text }];
  return {
    witness: {
      ...witnessConfig(NAMES.witness, TRANSPARENCY_FILES.witness, ports.witnessPort),
      log: { ...logConfig(ports, operatorTls), witnesses },
    },
    cosigner: {
      ...witnessConfig(NAMES.cosigner, TRANSPARENCY_FILES.cosigner, ports.thirdPartyPort),
      witnessed,
    },
  };
}

function witnessConfig(name: string, folder: string, port: number): ConfigFile {
  return {
    name,
    dataDir: 'data',
    token: { module: SOFTHSM_MODULE, label: folder, pinFile: 'pin' },
    // Raise the rate limit for each address, because all clients have the same address here.
    public: {
      host: LOOPBACK,
      port,
      tlsCertificateFile: 'tls.pem',
      tlsKeyFile: TLS_KEY,
      requestsPerMinute: 1_000_000,
    },
  };
}

function logConfig({ operatorPort }: OverTheAir, operatorTls: Uint8Array): NonNullable<ConfigFile['log']> {
  return {
    origin: NAMES.log,
    rootsDir: '../roots',
    operator: { host: LOOPBACK, port: operatorPort, clients: [hash(spkiOf(operatorTls))] },
    evidenceInternal: true,
  };
}

function cosignerConfig({ text }: Vkey, { thirdPartyPort }: OverTheAir) {
  return {
    vkey: text,
    url: `https://${LOOPBACK}:${thirdPartyPort}`,
    authorityFile: `../${TRANSPARENCY_FILES.authority}`,
  };
}

/**
 * Builds the operator's configuration.
 * @param image the measurement of the fleet's appliances, if it has any
 */
export function operatorConfig(
  { witnessPort, operatorPort }: OverTheAir,
  image?: string,
): OperatorConfigFile {
  const place = { module: SOFTHSM_MODULE, label: TRANSPARENCY_FILES.operator, pinFile: 'pin' };
  return {
    stateDir: 'state',
    rootsDir: '../roots',
    token: place,
    release: [place],
    tls: { certificateFile: 'tls.pem', keyFile: TLS_KEY },
    witness: {
      url: `https://${LOOPBACK}:${witnessPort}`,
      operatorUrl: `https://${LOOPBACK}:${operatorPort}`,
      authorityFile: `../${TRANSPARENCY_FILES.authority}`,
    },
    nodesAuthorityFile: `../${FLEET_FILES.authority}`,
    fleets: [
      { transcript: `../${FLEET_FILES.transcript}`, ...(image && { measurements: measurementsWith(image) }) },
    ],
  };
}

const measurementsWith = (image: string) => [
  { digest: image, rebuild: 'holdfast appliance build' },
  { digest: NO_ID, rebuild: 'nodes that run from source' },
];
