/**
 * The keys of a log that the operator runs itself (docs/operate/publishing.md). They are made in a folder of the deployment:
 *
 *   host/         what the log's host starts with: a SoftHSM with the keys of log and witness, its PIN, and its entries
 *   root/         a SoftHSM with the witness's root key, and its PIN. It never goes to the host.
 *   offer.json    the public keys. It is written last.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { type PinOptions, resolveLocation } from '#hsm/config';
import { stderrLogger } from '#platform/output';
import { writeAtomically } from '#platform/system';
import { fail, jsonText, toBase64url } from '#protocol/base';
import { signAsWitness } from '#protocol/publishing';
import type { Root } from '#protocol/trust';
import { type Config, readConfig } from './config.ts';
import { Files } from './files.ts';
import { firstConfig, makeSoftHsmToken, parseAddress, pinFileOf, ROOT_TOKEN, TOKEN } from './init.ts';
import { type RootKey, withRootKey } from './keys/root.ts';
import { certificateRequest } from './keys/tls.ts';
import { makeOffer, type Takeover } from './partner-files.ts';
import { ensureSelfSigned } from './self-signed.ts';
import { setUpWitness } from './setup.ts';
import { importLog } from './standby/import-log.ts';

/**
 * Returns the paths of the files in the log's key folder. The certificate and its request are named after the host.
 */
export function ownLogPaths(folder: string, url: string) {
  const host = (name: string): string => join(folder, 'host', name);
  const { hostname } = parseAddress(url);
  return {
    offer: join(folder, 'offer.json'),
    config: host('witness.json'),
    tokens: host('tokens'),
    data: host('data'),
    pin: host(pinFileOf(TOKEN)),
    tlsKey: host('tls-key.pem'),
    selfSigned: host(`${hostname}.pem`),
    request: host(`${hostname}.csr`),
  };
}

/**
 * Runs `work` with the SoftHSM in this folder. It sets this process's environment, which the processes that
 * open tokens inherit.
 */
async function withSoftHsm<T>(folder: string, work: (options: PinOptions) => Promise<T>): Promise<T> {
  const before = process.env['SOFTHSM2_CONF'];
  Object.assign(process.env, resolveLocation(folder, TOKEN, { softhsm: '.' }).environment);
  try {
    return await work({ logger: stderrLogger(), stop: new AbortController().signal });
  } finally {
    if (before === undefined) delete process.env['SOFTHSM2_CONF'];
    else process.env['SOFTHSM2_CONF'] = before;
  }
}

function withOwnRootKey<T>(
  folder: string,
  { log, token }: Config,
  work: (key: RootKey) => T | Promise<T>,
): Promise<T> {
  const root = join(folder, 'root');
  const rootToken = { ...token, label: ROOT_TOKEN, pinFile: join(root, pinFileOf(ROOT_TOKEN)) };
  const config = { ...(log ?? fail('configuration', `${folder} has no log`)), rootToken };
  return withSoftHsm(root, (options) => withRootKey(config, options, work));
}

/**
 * Creates the missing keys and files, and never replaces a key. The first URL gives the log its permanent origin.
 */
export async function setUpOwnLog(folder: string, url: string, operatorPort: number): Promise<void> {
  const paths = ownLogPaths(folder, url);
  if (!existsSync(paths.config)) {
    const { log, ...rest } = firstConfig({ url, log: true, operatorPort });
    writeAtomically(paths.config, jsonText({ ...rest, log: { ...log, rootToken: undefined } }));
  }
  const config = readConfig(paths.config);
  if (!existsSync(paths.offer)) {
    await makeSoftHsmToken(join(folder, 'host'), TOKEN);
    await makeSoftHsmToken(join(folder, 'root'), ROOT_TOKEN);
    const keys = await withSoftHsm(join(folder, 'host'), (options) => setUpWitness(config, options));
    const rootKey = await withOwnRootKey(folder, config, ({ publicKey }) => toBase64url(publicKey));
    const log = { vkey: keys.log?.text ?? fail('alarm', 'a log without a key'), operatorUrl: url, rootKey };
    writeAtomically(paths.offer, jsonText(makeOffer({ vkey: keys.witness.text, url, log })), {
      isPublic: true,
    });
  }
  await ensureSelfSigned(
    { ...config, public: { ...config.public, tlsCertificateFile: paths.selfSigned } },
    parseAddress(url),
  );
  if (!existsSync(paths.request))
    writeAtomically(paths.request, await certificateRequest(paths.tlsKey, url), { isPublic: true });
}

/**
 * Writes an existing log into the data folder that a new log host is installed from.
 * @throws `not-signed` unless the log signed these entries
 */
export function restoreOwnLog(
  folder: string,
  url: string,
  root: Root,
  log: Pick<Takeover, 'checkpoint' | 'entries'>,
): Promise<void> {
  return importLog(new Files(ownLogPaths(folder, url).data), root, log, []);
}

/** @returns the text of the root with the signature of the witness's side */
export function signAsOwnLog(folder: string, url: string, root: Root): Promise<string> {
  const config = readConfig(ownLogPaths(folder, url).config);
  return withOwnRootKey(folder, config, ({ sign }) => signAsWitness(root, sign));
}
