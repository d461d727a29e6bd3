/**
 * Guards the counters of a token of class `device` on an appliance. Such a token cannot be rolled back, so its
 * anchor only records that it has voted. But the operator can delete its counter tree, which erases all votes.
 */
import type { TokenCounters } from '#hsm/token';
import type { Id } from '#protocol/base';
import type { Counters } from '#protocol/votes';
import type { AnchorPort } from './anchored-counters.ts';
import { type FallibleCounters, isVote, LOSS, type Loss, LossRecordingCounters } from './forgotten-votes.ts';
import { ForwardingCounters } from './forwarding-counters.ts';

export async function limitDevice(counters: TokenCounters, port: AnchorPort): Promise<TokenCounters> {
  const { anchor } = await port.start();
  return new LossRecordingCounters(new DeviceCounters(counters, port, BigInt(anchor) > 0n), port);
}

class DeviceCounters extends ForwardingCounters implements FallibleCounters {
  readonly #port: AnchorPort;
  hasVoted: boolean;

  constructor(counters: TokenCounters, port: AnchorPort, hasVoted: boolean) {
    super(counters);
    this.#port = port;
    this.hasVoted = hasVoted;
  }

  get loss(): Loss {
    return this.quarantined ? LOSS.all : LOSS.none;
  }

  override async commit(slot: Id, next: Counters): Promise<bigint> {
    if (!this.hasVoted && isVote(await this.read(slot), next)) {
      await this.#port.raise(`${this.sequence}`);
      this.hasVoted = true;
    }
    return super.commit(slot, next);
  }
}
