/** Where things are: beside the deployment file, and on a node's host. */
import { join, relative } from 'node:path';
import { withLockFile } from '#platform/deployment';
import { readConfiguredFile, readText } from '#platform/system';
import { fail } from '#protocol/base';

export const CEREMONIES = 'ceremonies';
/** Paths in a ceremony's parameters are relative to its folder, and all such folders are side by side. */
export const ANY_CEREMONY = `${CEREMONIES}/any`;
export const HOSTS = 'hosts';
/** For each appliance, the operator's own files that its settings name. */
export const SETTINGS = 'settings';
export const CLIENTS = 'clients';
export const SHEETS = 'sheets';
/** Of a logged deployment. */
export const ROOTS = 'roots';
export const OPERATOR = 'operator';
/** For the machine that stays online. */
export const PUBLISHER = 'publisher';
/** If the operator runs the log: its keys, and the folder for its host. */
export const LOG_KEYS = 'log-keys';
export const LOG_HOST = 'log-host';
export const ATTESTATIONS = 'attestations';
export const REQUEST_FILE = 'request.json';
export const OPERATOR_CONFIG = `${OPERATOR}/operator.json`;
/** The changes that wait for hosts in TPM custody. */
export const PROPOSALS_FILE = 'proposals.json';
export const EXTRA_STARTS_FILE = 'extra-starts.json';
export const SNAPSHOT_SECRET = 'snapshot.secret';
export const SNAPSHOT_SECRETS = 'snapshot-secrets';
export const SNAPSHOT_JOB = 'snapshot-job';
export const SNAPSHOT_JOB_CONFIG = `${SNAPSHOT_JOB}/etc/snapshots.json`;
/** The restore that the witness is to approve. */
export const RESTORE_FILE = 'restore.json';
export const APPROVE = `Send ${PROPOSALS_FILE} to the witness, who runs "holdfast witness approve".`;
export const GIVE_TO_PUBLISH = `holdfast custodian give --socket ${OPERATOR}/desk/custodians --shares ${CEREMONIES}`;
/** Where custodians give their cards for a release that is signed without a meeting. */
export const SIGNING_SOCKET = 'desk/custodians';
export const RELEASE_KEYS = 'release-keys';
/** The authority of the OpenID provider, beside node.json and the profile. */
export const LOGIN_CA = 'login-ca.pem';

export const CUSTODIANS_SOCKET = '/run/holdfast/custodians';

/** The checkout, package or release of this program, which has deploy/ and the launcher. */
export const PROJECT = join(import.meta.dirname, '../../..');

/** For messages: from the working directory. */
export const shownPath = ({ at }: { readonly at: (path: string) => string }, path: string): string =>
  relative('.', at(path)) || '.';

export const deployFile = (name: string): string => readText(join(PROJECT, 'deploy', name));

/** Generated files by their relative paths: a text, or a file or folder to copy. */
export type Files = Readonly<Record<string, string | { readonly copyOf: string }>>;

export const within = (folder: string, files: Files): Files =>
  Object.fromEntries(Object.entries(files).map(([name, content]) => [`${folder}/${name}`, content]));

/** The reverse of `within`, which leaves all other files out. */
export const inside = (folder: string, files: Files): Files =>
  Object.fromEntries(
    Object.entries(files)
      .filter(([path]) => path.startsWith(`${folder}/`))
      .map(([path, content]) => [path.slice(folder.length + 1), content]),
  );

/** Two commands at once could each make a key of the operator's, or mix their files. @throws `overloaded` */
export const withDeploymentLock = <T>(
  { file }: { readonly file: string },
  run: () => Promise<T>,
): Promise<T> => withLockFile(`${file}.lock`, run);

/** Reads certificates that others get. @throws `configuration`, also if the file has a private key */
export function readAuthority(file: string, key: string): string {
  const text = readConfiguredFile(file, key);
  if (text.includes('PRIVATE KEY'))
    fail(
      'configuration',
      `${key}: ${file} has a private key, and would be handed out: name only the certificate`,
    );
  return text;
}
