/** Decides what a machine must be sent, from its folder here and from what it has. It does no I/O. */
import { fail } from '#protocol/base';
import type { Checksums } from '../deployment/machines/checksums.ts';
import { isTokenFile } from '../deployment/machines/delivered-tokens.ts';
import type { Target } from '../deployment/machines/inventory.ts';

/** What a machine has. */
export interface Found {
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

export interface Changes {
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
export function changesFor(target: Target, files: Checksums, found: Found, overrides: Overrides): Changes {
  const { name, revisions, inherited, remoteFolder, config } = target;
  if (found.attempted !== undefined && !revisions.includes(found.attempted) && !overrides.allowOlder)
    fail(
      'not-allowed',
      `${name}: this folder is older than the installed revision ${found.attempted}, or is for another machine. Use the newest copy of the deployment's folder. If that is lost, pass --allow-older`,
    );

  const isKnown = (checksum: string): boolean => found.known.has(checksum) || inherited.includes(checksum);
  const differing = [...files.keys()].filter(
    (path) => !isTokenFile(path) && files.get(path) !== found.files.get(path),
  );
  const edited = [...found.files].find(
    ([path, checksum]) => differing.includes(path) && SETTINGS.test(path) && !isKnown(checksum),
  );
  if (edited !== undefined && !overrides.discardEdits)
    fail(
      'not-allowed',
      `${name}: ${remoteFolder}/${edited[0]} was edited, and this folder would erase that edit. Put the change into the deployment file, and then pass --discard-edits`,
    );

  const remove = [...found.files]
    .filter(
      ([path, checksum]) =>
        !files.has(path) && (UNLISTED.test(path) || (isKnown(checksum) && !KEPT.test(path))),
    )
    .map(([path]) => path);
  const token = tokenState(target, files, found);
  const send = token === 'to-send' ? [...differing, ...[...files.keys()].filter(isTokenFile)] : differing;
  const isCurrent =
    found.revision === revisions.at(-1) &&
    found.attempted === found.revision &&
    found.config === files.get(config.generated) &&
    !found.isPending;
  return {
    send,
    remove,
    token,
    needsInstaller: !isCurrent || send.length > 0 || overrides.discardEdits === true,
  };
}

function tokenState({ name, token }: Target, files: Checksums, found: Found): Changes['token'] {
  if (!token?.isInFiles) return undefined;
  // The installers of release 0.8 did not record the token's name.
  const hasOldInstallation = found.attempted === undefined && found.replaced === token.replaced;
  if (found.installedToken === token.name || hasOldInstallation) return 'installed';
  if (found.stagedToken === token.name) return 'staged';
  if ([...files.keys()].some(isTokenFile)) return 'to-send';
  return fail(
    'not-allowed',
    `${name}: this host lacks the token ${token.name}, which has been handed out before. If the token was lost with the disk, let the spare take over: holdfast deploy replace ${name} --dead. If it has never run, get it again: holdfast deploy generate --resend-token ${name}`,
  );
}
