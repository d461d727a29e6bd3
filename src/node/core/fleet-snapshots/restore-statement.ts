/** Signs `node/restored`, from which clients learn of a restore even if their entry is pinned. */
import { signStatement } from '#protocol/member';
import type { Signed } from '#protocol/statements';
import type { Driver } from '../member/driver.ts';

/** Every status carries the statement, so the token signs it only when it changes. */
export function restoreSigner(driver: Driver): () => Promise<Signed | undefined> {
  let last: { readonly content: string; readonly signed: Signed } | undefined;
  return async () => {
    await driver.restore.load();
    const { latest, takenSeconds } = driver.restore;
    if (latest === undefined) return undefined;
    const fields = {
      tokens: latest.tokens.toSorted((a, b) => (a.node < b.node ? -1 : 1)),
      taken: takenSeconds,
    };
    const content = JSON.stringify(fields);
    if (last?.content !== content)
      last = {
        content,
        signed: await driver.run([], (member) => signStatement(member, 'node/restored', fields)),
      };
    return last.signed;
  };
}
