/**
 * Rebuilds the log from the entries that the operator has submitted, for a standby witness. It does no I/O.
 */
import { equalBytes, fail, NO_ID } from '#protocol/base';
import { leafHash, MemoryTree, type TreeHead, treeRoot } from '#protocol/tlog';
import { parseSignedEntry, type SignedEntry } from '#protocol/trust';

/**
 * Finds the entries that make up a tree.
 * @param submitted in any order. The witness may have refused some, or got one entry with different signatures.
 * @returns the leaves of this tree
 * @throws `missing`
 */
export async function rebuildLog(submitted: readonly string[], { size, root }: TreeHead): Promise<string[]> {
  const all = submitted.map((text) => parseSignedEntry(text));
  let chains: SignedEntry[][] = [[]];
  for (let length = 0; length < size && chains.length > 0; length += 1)
    chains = chains.flatMap((chain) => {
      const previous = chain.at(-1)?.entry.digest ?? NO_ID;
      return all.filter(({ entry }) => entry.previous === previous).map((next) => [...chain, next]);
    });
  for (const chain of chains) {
    const tree = new MemoryTree();
    for (const { leaf } of chain) tree.append(leafHash(leaf));
    if (equalBytes(await treeRoot(size, tree.read), root)) return chain.map(({ text }) => text);
  }
  return fail('missing', "the operator's state lacks entries of the log: restore its newest copy", { size });
}
