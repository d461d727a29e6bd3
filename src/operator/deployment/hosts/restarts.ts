/** Decides which changes restart a node's core, and which only its server. All runtimes follow this rule. */
import { createHash } from 'node:crypto';
import type { Files } from '../layout.ts';

/** The keys of node.json that only the server reads. Of `public`, the core reads `tlsKeyFile`. */
export const SERVER_KEYS = [
  'peer',
  'peers',
  'peerCalls',
  'metrics',
  'lostSharesAccepted',
  'snapshotSecretDigest',
];
/**
 * Matches the files whose change needs no restart: a node rereads them, or only the certificate and PIN services
 * use them.
 */
const REREAD_FILES =
  /(\.(succession|shares)\.json|tls\.csr|acme\.env|pin-store\.sh)$|certificate|holdfast-pin/;

/** The restart rule as shell variables for install.sh, which compares a host folder with what is installed. */
export const RESTART_RULE = { server_keys: SERVER_KEYS.join(' '), reread_files: REREAD_FILES.source };

export const digestOf = (value: object): string =>
  createHash('sha256').update(JSON.stringify(value)).digest('hex');

/**
 * Computes a digest of the settings that the core reads, and one for the server. A container is replaced when its
 * digest changes.
 * @param etc the files for /etc/holdfast
 */
export function settingsDigests(etc: Files): { readonly core: string; readonly server: string } {
  const files = Object.fromEntries(Object.entries(etc).filter(([name]) => !REREAD_FILES.test(name)));
  const settings = JSON.parse(String(files['node.json']));
  for (const key of SERVER_KEYS) delete settings[key];
  const ofCore = { ...settings, public: settings.public.tlsKeyFile };
  return { core: digestOf({ ...files, 'node.json': ofCore }), server: digestOf(files) };
}
