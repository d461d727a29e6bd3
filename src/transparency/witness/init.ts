/** Makes the first configuration of a witness and, for a trial, its tokens. `holdfast witness init` calls this. */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { readPin, resolveLocation, SOFTHSM_MODULE } from '#hsm/config';
import { RemoteToken } from '#hsm/provisioning';
import { writeAtomically } from '#platform/system';
import { fail } from '#protocol/base';
import { parseVkey } from '#protocol/notes';
import { rootKeyId } from '#protocol/publishing';
import type { ConfigFile } from './config.ts';
import { readOffer } from './partner-files.ts';

export interface InitOptions {
  readonly url: string;
  /** Whether it keeps the log. Otherwise it is a cosigner. */
  readonly log?: true;
  /** With `log`, for a standby: the offer file of the witness that it may replace. */
  readonly standby?: string;
  readonly operatorPort: number;
  /** The path of the PKCS#11 module. If omitted, the tokens are SoftHSM tokens. */
  readonly module?: string;
  /**
   * The name of the ceremony that made the custodians' cards for the tokens. Without one, the PINs are in
   * files.
   */
  readonly ceremony?: string;
}

export const TOKEN = 'witness';
export const ROOT_TOKEN = 'witness-root';
export const pinFileOf = (label: string): string => `${label}.pin`;

/** @throws `configuration` unless it is an https address without a path */
export function parseAddress(url: string): URL {
  const parsed = URL.parse(url);
  return parsed?.protocol === 'https:' && parsed.href === `${parsed.origin}/`
    ? parsed
    : fail('configuration', '--url: expected an address such as https://witness.example.org, without a path');
}

/** Reads the log's origin and the witness's key id from its offer, for a standby. @throws `configuration` */
export function standbyKeys(file: string): { origin: string; standbyFor: string } {
  const { log = fail('configuration', `--standby: ${file} is the offer of a cosigner, not of the witness`) } =
    readOffer(file);
  return { origin: parseVkey(log.vkey).name, standbyFor: rootKeyId(log) };
}

/** @throws `configuration` */
export function firstConfig({ url, log, standby, operatorPort, module, ceremony }: InitOptions): ConfigFile {
  const { host, port } = parseAddress(url);
  const publicPort = Number(port || 443);
  if (log && publicPort === operatorPort)
    fail('configuration', `--url has the port ${port}, which is the operator's: pass --operator-port`);
  const token = (label: string) => ({
    module: module ?? SOFTHSM_MODULE,
    label,
    ...(ceremony === undefined
      ? { pinFile: pinFileOf(label) }
      : { pin: { custodians: { socket: 'desk/custodians', ceremony } } }),
  });
  return {
    name: `${host}/witness`,
    dataDir: 'data',
    token: token(TOKEN),
    public: { port: publicPort, tlsCertificateFile: 'tls.pem', tlsKeyFile: 'tls-key.pem' },
    ...(log && {
      log: {
        ...(standby === undefined ? { origin: host } : standbyKeys(standby)),
        rootsDir: 'roots',
        rootToken: token(ROOT_TOKEN),
        operator: { port: operatorPort },
      },
    }),
  };
}

/** Makes a token in a SoftHSM in this folder, unless it is there. Nobody keeps the security officer's PIN. */
export async function makeSoftHsmToken(folder: string, label: string): Promise<void> {
  const newPin = (): string => randomBytes(12).toHex();
  const file = join(folder, pinFileOf(label));
  if (!existsSync(file)) writeAtomically(file, `${newPin()}\n`);
  const pin = { pin: readPin(file).reveal() };
  const { location, environment } = resolveLocation(folder, label, { softhsm: '.' });
  using token = new RemoteToken(location, { environment, pin: async () => pin });
  if ((await token.readSlot())['initialised'] !== true) await token.initialise({ pin: newPin() }, pin);
}

export async function makeTrialTokens(folder: string, { log }: InitOptions): Promise<void> {
  for (const label of log ? [TOKEN, ROOT_TOKEN] : [TOKEN]) await makeSoftHsmToken(folder, label);
}
