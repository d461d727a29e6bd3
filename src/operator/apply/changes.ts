/** Decides what a machine must be sent, from its folder here and from what it has. It does no I/O. */
import { fail } from '#protocol/base';
import type { Checksums } from '../deployment/machines/checksums.ts';
import { isTokenFile } from '../deployment/machines/delivered-tokens.ts';
import type { Target } from '../deployment/machines/inventory.ts';
import type { MachineState } from './machine-state.ts';

export interface MachineChanges {
  readonly send: readonly string[];
  readonly remove: readonly string[];
  /** Where the node's token is. Undefined if the machine needs no token's files. */
  readonly token: 'installed' | 'staged' | 'to-send' | undefined;
  readonly needsInstaller: boolean;
}

export interface Overrides {
  readonly discardEdits?: boolean | undefined;
  readonly allowOlder?: boolean | undefined;
}

/** The files that people edit. Under Compose, the containers read them in the machine's copy of the folder. */
const SETTINGS = /^(etc\/|units\/|compose\b|job\.env$)/;
/** The files that are not in a folder's list of checksums, and that an installer must not find from an earlier one. */
const UNLISTED = /^(tls\.pem$|tokens-|first-state\/)/;
/** The files that stay on the machine when the folder here lacks them. An installer or an admin puts them there. */
const KEPT = /^(etc\/tls\.pem$|compose\.override\.|job\.env$|release\.tar$|softhsm\/|new-token\/)/;

/**
 * @param files the machine's folder here. It has the token only if that may still be sent.
 * @throws `not-allowed` for an older folder, an edit on the machine, or a host that has lost its token
 */
export function changesFor(
  target: Target,
  files: Checksums,
  state: MachineState,
  overrides: Overrides,
): MachineChanges {
  if (!overrides.allowOlder) requireNotOlder(target, state);
  const paths = [...files.keys()];
  const differing = paths.filter((path) => !isTokenFile(path) && files.get(path) !== state.files.get(path));
  if (!overrides.discardEdits) requireNoEdits(target, differing, state);

  const token = tokenLocation(target, files, state);
  const send = token === 'to-send' ? [...differing, ...paths.filter(isTokenFile)] : differing;
  return {
    send,
    remove: obsoleteFiles(target, files, state),
    token,
    needsInstaller: !isUpToDate(target, files, state) || send.length > 0 || overrides.discardEdits === true,
  };
}

function requireNotOlder({ name, revisions }: Target, { attempted }: MachineState): void {
  if (attempted !== undefined && !revisions.includes(attempted))
    fail(
      'not-allowed',
      `${name}: this folder is older than the installed revision ${attempted}, or is for another machine. Use the newest copy of the deployment's folder. If that is lost, pass --allow-older`,
    );
}

/** Whether a file with this checksum was generated for the machine, and so is nobody's edit. */
function wasGenerated({ inherited }: Target, { known }: MachineState, checksum: string): boolean {
  return known.has(checksum) || inherited.includes(checksum);
}

/** @param differing the files that would be overwritten */
function requireNoEdits(target: Target, differing: readonly string[], state: MachineState): void {
  for (const [path, checksum] of state.files)
    if (differing.includes(path) && SETTINGS.test(path) && !wasGenerated(target, state, checksum))
      fail(
        'not-allowed',
        `${target.name}: ${target.remoteFolder}/${path} was edited, and this folder would erase that edit. Put the change into the deployment file, and then pass --discard-edits`,
      );
}

/** Lists the files on the machine that are left from an earlier folder. */
function obsoleteFiles(target: Target, files: Checksums, state: MachineState): string[] {
  function isObsolete(path: string, checksum: string): boolean {
    if (files.has(path)) return false;
    if (UNLISTED.test(path)) return true;
    return wasGenerated(target, state, checksum) && !KEPT.test(path);
  }
  return [...state.files].filter(([path, checksum]) => isObsolete(path, checksum)).map(([path]) => path);
}

function isUpToDate({ revisions, config }: Target, files: Checksums, state: MachineState): boolean {
  return (
    state.revision === revisions.at(-1) &&
    state.attempted === state.revision &&
    state.config === files.get(config.generated) &&
    !state.isPending
  );
}

function tokenLocation(
  { name, token }: Target,
  files: Checksums,
  state: MachineState,
): MachineChanges['token'] {
  if (!token?.isInFiles) return undefined;
  // The installers of release 0.8 did not record the token's name.
  const hasOldInstallation = state.attempted === undefined && state.replaced === token.replaced;
  if (state.installedToken === token.name || hasOldInstallation) return 'installed';
  if (state.stagedToken === token.name) return 'staged';
  if ([...files.keys()].some(isTokenFile)) return 'to-send';
  return fail(
    'not-allowed',
    `${name}: this host lacks the token ${token.name}, which has been handed out before. If the token was lost with the disk, let the spare take over: holdfast deploy replace ${name} --dead. If it has never run, get it again: holdfast deploy generate --resend-token ${name}`,
  );
}
