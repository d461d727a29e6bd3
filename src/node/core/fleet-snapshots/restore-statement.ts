/** Signs the statements from which clients learn of a restore, even if their entry is pinned. */
import { isDeepStrictEqual } from 'node:util';
import { signStatement } from '#protocol/member';
import type { Message, Signed } from '#protocol/statements';
import type { Driver } from '../member/driver.ts';
import type { RestoreState } from './restore-state.ts';

type Signer = () => Promise<Signed | undefined>;
type RestoreType = 'node/restored' | 'node/imported';
type Details<T extends RestoreType> = Omit<Message<T>, 'fleet' | 'signer' | 'tokens'>;

export const restoreSigner = (driver: Driver): Signer =>
  signerOf(driver, 'node/restored', ({ takenSeconds }) => ({ taken: takenSeconds }));

export const importSigner = (driver: Driver): Signer =>
  signerOf(driver, 'node/imported', ({ snapshotVotes }) => snapshotVotes && { sequences: snapshotVotes });

/**
 * Returns a function that signs the statement and caches it. Every status carries the statement, so the token
 * signs only when the content changes.
 */
function signerOf<T extends RestoreType>(
  driver: Driver,
  type: T,
  detailsOf: (restore: RestoreState) => Details<T> | undefined,
): Signer {
  let last: { readonly fields: unknown; readonly signed: Signed } | undefined;
  return async () => {
    await driver.restore.load();
    const { latest } = driver.restore;
    const details = detailsOf(driver.restore);
    if (latest === undefined || details === undefined) return undefined;
    const tokens = latest.tokens.toSorted((a, b) => (a.node < b.node ? -1 : 1));
    const fields = { ...details, tokens } as Omit<Message<T>, 'fleet' | 'signer'>;
    if (last === undefined || !isDeepStrictEqual(last.fields, fields))
      last = { fields, signed: await driver.run([], (member) => signStatement(member, type, fields)) };
    return last.signed;
  };
}
