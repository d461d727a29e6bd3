/** Reads what a machine has installed, and what waits in its copy of the folder. It changes nothing there. */
import { fail } from '#protocol/base';
import { CHECKSUMS_FILE, type Checksums, parseChecksums } from '../deployment/machines/checksums.ts';
import type { Target } from '../deployment/machines/inventory.ts';
import type { RemoteShell } from './remote-shell.ts';

/** Exists in the machine's copy of the folder from an upload until the installer has succeeded. */
export const PENDING_FILE = '.pending';
/** Has the checksums of the files that were sent to that copy. */
export const SENT_FILE = '.sent';
/** Has the name of the token whose files wait in that copy. */
export const STAGED_TOKEN_FILE = '.token';

/** What a machine has. */
export interface MachineState {
  /** The revision that was last installed to its end, and the one that was last begun. */
  readonly revision: string | undefined;
  readonly attempted: string | undefined;
  /** Whether a folder was sent, and its installer has not succeeded since. */
  readonly isPending: boolean;
  /** The files in the machine's copy of the folder. */
  readonly files: Checksums;
  /** The checksums of the files that were generated or sent for that copy. */
  readonly known: ReadonlySet<string>;
  /** The checksum of the configuration file that the program reads. */
  readonly config: string | undefined;
  /** For a host with a node: how often the token had been replaced when the node was installed. */
  readonly replaced: number | undefined;
  /** The name of the token that the host has installed, and of one that waits in its copy of the folder. */
  readonly installedToken: string | undefined;
  readonly stagedToken: string | undefined;
  /** Whether a node under Compose has volumes. */
  readonly hasVolumes: boolean;
}

/** @throws if the machine runs another node, or runs this one from another folder */
export async function readMachineState(target: Target, shell: RemoteShell): Promise<MachineState> {
  const { record, remoteFolder, isCompose, kind } = target;
  return {
    known: await readKnownChecksums(target, shell),
    config: await readConfigChecksum(target, shell),
    replaced: await readReplacementCount(target, shell),
    revision: await shell.readFile(`${record}/revision`),
    attempted: await shell.readFile(`${record}/revision.attempted`),
    isPending: (await shell.readFile(`${remoteFolder}/${PENDING_FILE}`)) !== undefined,
    files: await readFolderChecksums(target, shell),
    installedToken: await shell.readFile(`${record}/token`),
    stagedToken: await shell.readFile(`${remoteFolder}/${STAGED_TOKEN_FILE}`),
    hasVolumes: isCompose && kind === 'node' && (await isListedByDocker(target, shell, 'volume ls')),
  };
}

async function readKnownChecksums({ remoteFolder }: Target, shell: RemoteShell): Promise<Set<string>> {
  const generated = await shell.readFile(`${remoteFolder}/${CHECKSUMS_FILE}`);
  const sent = await shell.readFile(`${remoteFolder}/${SENT_FILE}`);
  return new Set([generated, sent].join(' ').match(/[0-9a-f]{64}/g));
}

async function readConfigChecksum({ config }: Target, shell: RemoteShell): Promise<string | undefined> {
  const listing = await shell.read(`[ ! -e ${config.installed} ] || sha256sum ${config.installed}`);
  return parseChecksums(listing).get(config.installed);
}

async function readFolderChecksums({ remoteFolder }: Target, shell: RemoteShell): Promise<Checksums> {
  const visibleFiles = "find . -path './.*' -prune -o -type f -printf '%P\\0'";
  return parseChecksums(
    await shell.read(
      `[ ! -d ${remoteFolder} ] || (cd ${remoteFolder} && ${visibleFiles} | xargs -0r sha256sum)`,
    ),
  );
}

/** @returns how often the installed node's token had been replaced, or undefined if no node is installed */
async function readReplacementCount(target: Target, shell: RemoteShell): Promise<number | undefined> {
  if (target.kind !== 'node') return undefined;
  const count = target.isCompose
    ? await replacementCountUnderCompose(target, shell)
    : await replacementCountUnderSystemd(target, shell);
  return count === undefined ? undefined : Number(count);
}

async function replacementCountUnderSystemd(target: Target, shell: RemoteShell): Promise<string | undefined> {
  const { name, record, ssh } = target;
  const installed = await shell.readFile(`${record}/installed`);
  if (installed === undefined) return undefined;
  const [node = '', count] = installed.split('\n');
  if (!node.startsWith(`${name} `)) fail('not-allowed', `${name}: ${ssh} runs ${node}`);
  return count;
}

async function replacementCountUnderCompose(target: Target, shell: RemoteShell): Promise<string | undefined> {
  const { name, remoteFolder } = target;
  const count = await shell.readFile(`${remoteFolder}/.installed/replaced`);
  if (count === undefined && (await isListedByDocker(target, shell, 'ps --all')))
    fail(
      'configuration',
      `${name} runs from another folder than ${remoteFolder}: name that folder in machines.${name}.folder`,
    );
  return count;
}

/** Whether a listing of Docker shows anything of the node's project. */
async function isListedByDocker(
  { name }: Target,
  shell: RemoteShell,
  listing: 'ps --all' | 'volume ls',
): Promise<boolean> {
  const filter = `label=com.docker.compose.project=holdfast-${name}`;
  const { output } = await shell.run(`docker ${listing} --quiet --filter ${filter} 2>/dev/null`);
  return output !== '';
}
