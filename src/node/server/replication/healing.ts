/**
 * Heals a node whose store is empty although its token counts slots. Either the records are lost, or the
 * store belongs to another node. The node refuses to start unless the operator asks it to heal. Then it does
 * not vote, and vouches for nobody, until it has read the feeds of n-q+1 other nodes to the end. (Attack: one
 * node gets an empty store while another's token is rolled back, and vouches for it out of ignorance.) Heal
 * one node at a time: if all nodes had empty stores at once, every share would be lost.
 *
 * A node also heals when it is told to, over a store that was rolled back from a backup. The store records
 * that healing is unfinished, so it resumes after a restart.
 */

import type { TokenCounters } from '#hsm/token';
import { fail } from '#protocol/base';
import type { Tables } from '../../core/store/tables.ts';

export interface Healing {
  /** Records that healing is complete. Call it when enough peers' change feeds have been read to the end. */
  done(): Promise<void>;
}

/**
 * Decides whether this node must heal, and records that healing has begun.
 * @param counters of this node's token. In quarantine it may have lost its slots, too
 * @param asked whether the operator asked for healing
 * @returns undefined if there is nothing to heal
 * @throws `configuration`
 */
export async function healing(
  { slots, quarantined }: Pick<TokenCounters, 'slots' | 'quarantined'>,
  tables: Tables,
  asked: boolean,
): Promise<Healing | undefined> {
  const begun = await tables.isHealing();
  const isNew = slots === 0 && !quarantined;
  if (!begun && (isNew || (!asked && (await tables.count()) > 0))) return undefined;
  if (!begun && !asked) {
    const advice =
      'put its own store back, or have it heal from the others: holdfast node start --heal --config CONFIG, one node at a time';
    return fail(
      'configuration',
      `the store is empty, and this token counts ${slots} slots. Either ${advice}`,
      {
        slots,
      },
    );
  }
  if (!begun) await tables.keepHealing(true);
  return { done: () => tables.keepHealing(false) };
}
