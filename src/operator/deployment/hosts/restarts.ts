/** Which changes restart a node's core, and which only its server. All runtimes follow this rule. */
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
/** The files that are read whenever they are needed, or that only the services for certificates and the PIN read. */
const REREAD_FILES =
  /(\.(succession|shares)\.json|tls\.csr|acme\.env|pin-store\.sh)$|certificate|holdfast-pin/;

/** For install.sh, which compares a host's folder with what is installed. */
export const RESTART_RULE = { server_keys: SERVER_KEYS.join(' '), reread_files: REREAD_FILES.source };

export const digestOf = (value: object): string =>
  createHash('sha256').update(JSON.stringify(value)).digest('hex');

/** For containers, which are replaced when their digest changes. @param etc the files for /etc/holdfast */
export function settingsDigests(etc: Files): { readonly core: string; readonly server: string } {
  const files = Object.fromEntries(Object.entries(etc).filter(([name]) => !REREAD_FILES.test(name)));
  const settings = JSON.parse(String(files['node.json']));
  for (const key of SERVER_KEYS) delete settings[key];
  const ofCore = { ...settings, public: settings.public.tlsKeyFile };
  return { core: digestOf({ ...files, 'node.json': ofCore }), server: digestOf(files) };
}
