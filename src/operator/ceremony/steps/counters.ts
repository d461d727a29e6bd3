/** The step that gives a node's token its empty counters, in pages or as the root of a tree on the node's disk. */
import { ACCOUNTS_DEFAULT, accountsIn } from '#hsm/provisioning';
import * as v from '#protocol/schema';
import type { Facts, Step } from '../plan.ts';
import { requireToken, type TokenWorkspace } from './create-key.ts';

/** The capacity of the counters: for a number of accounts, or else as an exact number of pages. */
export interface CounterRoom {
  readonly pages?: number | undefined;
  readonly accounts?: number | undefined;
}
export const roomParameters = { pages: v.optional(v.int(1)), accounts: v.optional(v.int(1)) };

export const pagesStepId = (node: string): string => `${node}/pages`;

const isOnDisk = ({ pages }: Facts): boolean => pages === 0;
const accountsOf = ({ pages, pageBytes }: Facts): number => accountsIn(Number(pages), Number(pageBytes));
const formatCount = (count: number): string => count.toLocaleString('en');

export function countersStep(node: string, room: CounterRoom, keys: readonly string[]): Step<TokenWorkspace> {
  const { title, ...hasRoom } = demandOf(node, room);
  return {
    id: pagesStepId(node),
    role: 'operator',
    title,
    dependsOn: keys,
    creates: [`${node}: counters`],
    worksOn: node,
    execute: (workspace) => requireToken(workspace, node).createPages(room.pages, room.accounts),
    readBack: (workspace) => requireToken(workspace, node).readPages(),
    outcome: (facts) =>
      isOnDisk(facts)
        ? "the counters do not fit, so the token keeps the root of their tree, and only the node's disk limits the accounts"
        : `the counters are wholly in the token, with room for ${formatCount(accountsOf(facts))} accounts`,
    postconditions: [
      hasRoom,
      { must: 'nothing was ever counted', holds: (facts) => facts['sequence'] === '0' },
    ],
  };
}

function demandOf(
  node: string,
  { pages, accounts = ACCOUNTS_DEFAULT }: CounterRoom,
): { title: string; must: string; holds: (facts: Facts) => boolean } {
  if (pages !== undefined)
    return {
      title: `write the counters' ${pages} empty pages in ${node}, the root object last`,
      must: `${pages} pages cover the whole space, proven from their root`,
      holds: (facts) => isOnDisk(facts) || facts['pages'] === pages,
    };
  return {
    title: `make room in ${node} for the counters of ${formatCount(accounts)} accounts: wholly if they fit, or else for the root of their tree`,
    must: `there is room for ${formatCount(accounts)} accounts`,
    holds: (facts) => isOnDisk(facts) || accountsOf(facts) >= accounts,
  };
}
