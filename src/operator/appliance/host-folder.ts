/** Provides the actions of custodians and the operator on an appliance, using their copy of its host folder. */
import { createReadStream, existsSync, globSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { IMAGE, signedImage } from '#appliance/image';
import {
  type AgentAccess,
  type AgentStatus,
  agentStatus,
  callAgent,
  fetchQuote,
} from '#appliance/operator-client';
import { APPLIANCE_FILE, parseSettings, type Settings } from '#appliance/settings';
import { NOTE_FILE } from '#node/release';
import { readJson, readText } from '#platform/system';
import { type Attested, changeId, verifyHost } from '#protocol/attestation';
import { fail, type Id, propertiesOf, type Secret } from '#protocol/base';
import * as v from '#protocol/schema';
import { verifyP256 } from '#protocol/statements';
import type { Signer } from '../signer.ts';
import { askHost, operatorAccess, waitProofFor } from './custody-calls.ts';
import type { LogAccess } from './wait-proof.ts';

export interface Host {
  readonly folder: string;
  readonly settings: Settings;
}

/**
 * Finds an appliance's host folder.
 * @param node the node's name, or the address of its agent
 * @throws `missing`, `configuration`
 */
export function findHost(hosts: string, node: string): Host {
  const isMeant = (file: string) =>
    file === join(hosts, node, 'etc', APPLIANCE_FILE) ||
    propertiesOf(readJson(file))['url'] === node.replace(/\/$/, '');
  const file =
    globSync(`*/etc/${APPLIANCE_FILE}`, { cwd: hosts })
      .map((path) => join(hosts, path))
      .find(isMeant) ??
    fail('missing', `${hosts} has no appliance with the name or address ${node}: pass --hosts`);
  const etc = dirname(file);
  const folder = dirname(dirname(file));
  const files = Object.fromEntries(readdirSync(etc).map((name) => [name, readText(join(etc, name))]));
  if (existsSync(join(folder, 'tls.pem'))) files['tls.pem'] = readText(join(folder, 'tls.pem'));
  return { folder, settings: parseSettings(files) };
}

/**
 * Fetches and verifies a host's quote.
 * @throws `not-signed` unless the enrolled TPM of this node answers
 */
async function attest({ url, node, fleet }: Settings): Promise<Attested> {
  const { quote, nonce } = await fetchQuote(url);
  return verifyHost(quote, node, fleet.nodes, nonce, verifyP256);
}

/**
 * Checks the host's image, firmware and settings before a custodian gives a share.
 * @returns a function that sends the share, to this boot of this host only
 * @throws `not-signed` or `not-allowed`, saying how the host differs
 */
export async function checkForCustodian({ folder, settings }: Host) {
  const { url, node, ticket, releaseKeys, custody } = settings;
  if (custody) fail('not-allowed', `the TPM of ${node.name} keeps its PIN: it needs no custodian`);
  const signed = signedImage(readText(join(folder, NOTE_FILE)), releaseKeys);
  const { image, firmware, terms: quotedDigest, state, certificate } = await attest(settings);
  const refuse = (what: string, got: string, expected: string | undefined) =>
    got === expected ||
    fail('not-allowed', `${node.name} ${what}: it gets no share`, { got, expected: `${expected}` });
  refuse('runs another image than the signed one', image, signed.measurement);
  refuse('has other firmware or boot drivers than at its enrolment', firmware, node.host?.firmware);
  refuse(`has other settings than ${folder}`, quotedDigest ?? 'none', settings.sealedPolicyDigest);
  const send = (share: Secret<string>): Promise<AgentStatus> =>
    callAgent({ url, certificate, authorization: ticket }, '/v1/share', agentStatus, {
      text: share.reveal(),
    });
  return { ...signed, waits: state === 'custodians', send };
}

/**
 * Authenticates to a host as its operator. Any image is accepted, so that the operator can inspect a host that runs
 * a wrong one.
 */
export async function asOperator({ settings }: Host, signer: Signer): Promise<AgentAccess> {
  const { certificate } = await attest(settings);
  return operatorAccess(settings.url, certificate, signer);
}

export function install({ folder, settings }: Host, access: AgentAccess): Promise<AgentStatus> {
  const { files, custody } = settings;
  if (files['tls.pem'] === undefined && !custody?.isSpare)
    fail('missing', `${folder}/tls.pem is missing: have tls.csr certified, and put the chain there`);
  const cwd = join(folder, 'softhsm/tokens');
  const tokens = globSync('*/*', { cwd }).map((path) => [path, readFileSync(join(cwd, path), 'base64')]);
  return callAgent(access, '/v1/settings', agentStatus, { files, tokens: Object.fromEntries(tokens) });
}

/** Proves to a host in TPM custody that an image has waited in the log, so that the host accepts it. */
export async function admitImage(
  { settings }: Host,
  access: AgentAccess,
  image: Id,
  log: LogAccess,
): Promise<void> {
  const change = changeId(settings.fleet.fleet.id, { kind: 'image', image });
  await askHost(access, 'admitImage', { image, proof: await waitProofFor(access, log, change) });
}

/** Uploads an image to a host, which then restarts and tries it. */
export async function upgrade({ folder }: Host, access: AgentAccess, image: string): Promise<void> {
  const note = new URLSearchParams({ note: readText(join(folder, NOTE_FILE)) });
  await callAgent(access, '/v1/kernel', v.unknown(), createReadStream(join(image, IMAGE.kernel)));
  await callAgent(access, `/v1/root?${note}`, v.unknown(), createReadStream(join(image, IMAGE.root)));
  await callAgent(access, '/v1/restart', v.unknown(), {});
}

export function describeStatus(
  { settings }: Host,
  { image, serial, state, settled, given, needed, custody }: AgentStatus,
): string {
  const states: Readonly<Record<string, string>> = {
    unconfigured:
      custody && settings.custody?.isSpare
        ? 'has its spare on this host'
        : 'has no settings: holdfast appliance install NODE --key KEY',
    lost: 'cannot open its token',
    custodians: `waits for custodians${needed > 0 ? `: ${given.length} of ${needed} have come` : ''}`,
    starting: 'has its PIN, and starts',
    running: settled ? 'runs' : 'runs, and has not been ready yet',
    stopped: 'has stopped for good on this host, which keeps its keys',
    erased: 'has retired on this host, and its keys are destroyed',
  };
  const description = states[custody?.gate?.phase ?? ''] ?? states[state] ?? state;
  return `${settings.node.name} ${description} (image ${serial}, ${image})`;
}
