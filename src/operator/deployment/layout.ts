/**
 * Names the files and folders beside the deployment file and on a node's host, and provides helpers for their
 * paths.
 */
import { join, relative } from 'node:path';
import { withLockFile } from '#platform/deployment';
import { readText } from '#platform/system';
import { fail } from '#protocol/base';

export const CEREMONIES = 'ceremonies';
/**
 * A stand-in for any ceremony's folder. Paths in a ceremony's parameters are relative to its folder, and all these
 * folders are siblings.
 */
export const ANY_CEREMONY = `${CEREMONIES}/any`;
export const HOSTS = 'hosts';
/** The folder with the operator's own files for each appliance, which its settings refer to. */
export const SETTINGS = 'settings';
export const CLIENTS = 'clients';
export const SHEETS = 'sheets';
/** Only a logged deployment has the folders ROOTS and OPERATOR. */
export const ROOTS = 'roots';
export const OPERATOR = 'operator';
/** The folder for the publisher, the machine that stays online. */
export const PUBLISHER = 'publisher';
/** If the operator runs the log: the folder with the log's keys, and the folder for its host. */
export const LOG_KEYS = 'log-keys';
export const LOG_HOST = 'log-host';
/** In an admin's folder: the description of the whole fleet, for `holdfast doctor`. */
export const FLEET_VIEW = 'fleet';
export const FLEET_VIEW_FILE = `${FLEET_VIEW}/view.json`;
export const ATTESTATIONS = 'attestations';
export const REQUEST_FILE = 'request.json';
export const OPERATOR_CONFIG = `${OPERATOR}/operator.json`;
/** The file with the proposed changes to hosts in TPM custody, which the witness must approve. */
export const PROPOSALS_FILE = 'proposals.json';
export const EXTRA_STARTS_FILE = 'extra-starts.json';
export const SNAPSHOT_SECRET = 'snapshot.secret';
export const SNAPSHOT_SECRETS = 'snapshot-secrets';
export const SNAPSHOT_JOB = 'snapshot-job';
export const SNAPSHOT_JOB_CONFIG = `${SNAPSHOT_JOB}/etc/snapshots.json`;
/** The file with the restore that the witness must approve. */
export const RESTORE_FILE = 'restore.json';
export const APPROVE = `Send ${PROPOSALS_FILE} to the witness, who runs "holdfast witness approve proposals.json".`;
/** The socket at which custodians enter their cards when a release is signed remotely. */
export const SIGNING_SOCKET = 'desk/custodians';
export const RELEASE_KEYS = 'release-keys';
/** The CA certificate of the OpenID provider. It is stored beside node.json and the profile. */
export const LOGIN_CA = 'login-ca.pem';
/** The CA certificate of the webhook. It is stored beside node.json. */
export const WEBHOOK_CA = 'webhook-ca.pem';

export const CUSTODIANS_SOCKET = '/run/holdfast/custodians';

/** The root of this program's checkout, package or release, which has deploy/ and the launcher. */
export const PROJECT = join(import.meta.dirname, '../../..');

/** Formats a deployment's path for messages, relative to the working directory. */
export const shownPath = ({ at }: { readonly at: (path: string) => string }, path: string): string =>
  relative('.', at(path)) || '.';

/** Turns a person's name into the name of their file or folder. */
export const fileNameOf = (name: string): string => name.toLowerCase().replace(/[^\p{L}\p{N}]+/gu, '-');

export const deployFile = (name: string): string => readText(join(PROJECT, 'deploy', name));

/** Generated files by their relative paths. Each is a string, or a file or folder to copy. */
export type Files = Readonly<Record<string, string | { readonly copyOf: string }>>;

export const within = (folder: string, files: Files): Files =>
  Object.fromEntries(Object.entries(files).map(([name, content]) => [`${folder}/${name}`, content]));

/** Selects the files inside a folder, and strips the folder from their paths. It is the reverse of `within`. */
export const inside = (folder: string, files: Files): Files =>
  Object.fromEntries(
    Object.entries(files)
      .filter(([path]) => path.startsWith(`${folder}/`))
      .map(([path, content]) => [path.slice(folder.length + 1), content]),
  );

/**
 * Runs an action under the deployment's lock. Two commands at once could each make an operator key, or mix their
 * files.
 * @throws `overloaded` if another command holds the lock
 */
export const withDeploymentLock = <T>(
  { file }: { readonly file: string },
  run: () => Promise<T>,
): Promise<T> => withLockFile(`${file}.lock`, run);

/**
 * Reads CA certificates that will be handed to hosts or users.
 * @throws `configuration`, also if the file has a private key
 */
export function readAuthority(file: string, key: string): string {
  const text = readText(file, { key });
  if (text.includes('PRIVATE KEY'))
    fail(
      'configuration',
      `${key}: ${file} has a private key, and would be handed out: name only the certificate`,
    );
  return text;
}
