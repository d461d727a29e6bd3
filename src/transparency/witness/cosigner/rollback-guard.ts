/**
 * The token's record of the last cosigned tree of each log. The folder has the same record, but somebody can
 * restore an older folder from a backup or a snapshot. Without the token, the witness would then cosign a
 * second tree of the same size. (A token of class `host` keeps its objects on the same host. If both are
 * rolled back together, only others who saw the later tree notice.)
 *
 *   value under SHA-256 of the origin, in hex:  u64 size | 32 root
 */

import type { Signers } from '#hsm/token';
import { alarm, concatBytes, equalBytes, utf8 } from '#protocol/base';
import { hash } from '#protocol/statements';
import type { TreeHead } from '#protocol/tlog';

export interface RollbackGuard {
  latest(origin: string): Promise<TreeHead | undefined>;
  /** Resolves when the token has stored it. */
  record(origin: string, head: TreeHead): Promise<void>;
}

const VALUE_BYTES = 8 + 32;

export function rollbackGuardIn({ keep, kept }: Pick<Signers, 'keep' | 'kept'>): RollbackGuard {
  const nameOf = (origin: string): string => hash(utf8(origin));
  return {
    latest: async (origin) => {
      const heads = (await kept(nameOf(origin)))
        .filter(({ length }) => length === VALUE_BYTES)
        .map(decodeTreeHead);
      return heads.reduce<TreeHead | undefined>(
        (last, head) => (last === undefined || head.size > last.size ? head : last),
        undefined,
      );
    },
    record: (origin, head) => keep(nameOf(origin), encodeTreeHead(head)),
  };
}

function decodeTreeHead(value: Uint8Array): TreeHead {
  return { size: Number(new DataView(value.buffer, value.byteOffset).getBigUint64(0)), root: value.slice(8) };
}

function encodeTreeHead({ size, root }: TreeHead): Uint8Array {
  const head = new Uint8Array(8);
  new DataView(head.buffer).setBigUint64(0, BigInt(size));
  return concatBytes(head, root);
}

/**
 * Checks the folder's record against the token's copy.
 * @param recorded the folder's record, which is written before the token's
 * @throws `alarm` if the token has a larger tree, or another tree of the same size
 */
export function requireNoRollback(origin: string, recorded: TreeHead, inToken: TreeHead | undefined): void {
  if (inToken === undefined || recorded.size > inToken.size) return;
  if (recorded.size === inToken.size && equalBytes(recorded.root, inToken.root)) return;
  alarm(
    'the record of cosignatures is older than the token expects: the folder was rolled back. Restore the newest copy',
    {
      origin,
      recorded: recorded.size,
      remembered: inToken.size,
    },
  );
}
