/**
 * Asks each other node for its bundle, so that an operator needs to reach only one node. A bundle from a peer
 * is verified like any other.
 */

import { type Code, HoldfastError, type Id, NO_ID } from '#protocol/base';
import type { Publication } from '../../core/fleet/publication.ts';
import { type LogEvent, messageOf } from '../../core/log.ts';
import { type Loop, startLoop } from '../../core/tasks/loop.ts';
import type { Peers } from '../peers/client.ts';

export interface BundleTask {
  readonly publication: Pick<Publication, 'served' | 'offer'>;
  readonly peers: Pick<Peers, 'bundle'>;
  readonly others: readonly Id[];
  readonly intervalMs: number;
  readonly limitMs: number;
  readonly logEvent: LogEvent;
}

/** The refusal code if this node's bundle is newer. The peer will then ask for it. */
const OLDER: Code = 'superseded';

export function startBundleTask({
  publication,
  peers,
  others,
  intervalMs,
  limitMs,
  logEvent,
}: BundleTask): Loop {
  /** The bundle that was refused from each peer. It is not checked or logged again. */
  const refused = new Map<Id, string>();
  const fetchFrom = async (peer: Id, stop: AbortSignal): Promise<void> => {
    const signal = AbortSignal.any([stop, AbortSignal.timeout(limitMs)]);
    const text = await peers.bundle(peer, publication.served?.digest ?? NO_ID, signal).catch(() => undefined);
    if (text === undefined || refused.get(peer) === text) return;
    try {
      if (await publication.offer(text)) logEvent('bundle-taken', { peer });
    } catch (error) {
      // `overloaded` is a transient problem of this node, so ask again later.
      if (!(error instanceof HoldfastError) || error.code === 'overloaded') throw error;
      refused.set(peer, text);
      if (error.code !== OLDER) logEvent('proof-refused', { peer, code: error.code, why: error.message });
    }
  };
  const turn = async (stop: AbortSignal): Promise<number> => {
    for (const peer of others) if (!stop.aborted) await fetchFrom(peer, stop);
    return intervalMs;
  };
  return startLoop(
    turn,
    (error) => logEvent('task-failed', { task: 'bundle', why: messageOf(error) }),
    intervalMs,
  );
}
