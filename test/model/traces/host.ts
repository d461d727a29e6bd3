/**
 * Starts a member of the bench, copies it and rolls it back. After a start it runs the node's own task of
 * rejoining.
 */

import type { Readmission } from '../../../src/node/core/counters/readmission.ts';
import type { MemberDependencies } from '../../../src/node/core/member/dependencies.ts';
import type { Driver } from '../../../src/node/core/member/driver.ts';
import type { ServerPort } from '../../../src/node/core/ports.ts';
import { rejoinTask } from '../../../src/node/core/tasks/rejoin.ts';
import { NO_ID } from '../../../src/protocol/base/bytes.ts';
import { systemRandom } from '../../../src/protocol/base/ports.ts';
import { answersToRejoin } from '../../../src/protocol/quorum/coordinator/rejoin.ts';
import { isRefusal } from '../../../src/protocol/quorum/requests.ts';
import type { BenchMember } from '../../protocol/quorum/bench.ts';

const nothing = () => undefined;

export class Host {
  readonly member: BenchMember;
  /**
   * What the token holds beside its counters. `found` is its sequence at the first start that nobody vouched
   * for.
   */
  token: { quarantined: boolean; readmitted: number; found?: bigint | undefined } = {
    quarantined: false,
    readmitted: 0,
  };
  readmission: Readmission | undefined;
  #turn: ReturnType<typeof rejoinTask> | undefined;
  #reached: readonly number[] = [];
  #starts = 0n;

  constructor(member: BenchMember) {
    this.member = member;
  }

  get isAsking(): boolean {
    return this.#turn !== undefined;
  }

  /** @returns a function that rolls token and store back */
  copy(): () => void {
    const { counters, records, seen, memory, sequence } = this.member;
    const kept = {
      counters: new Map(counters),
      records: new Map(records),
      seen: new Map(seen),
      memory: new Map(memory),
      sequence,
    };
    const token = { ...this.token };
    return () => {
      Object.assign(this.member, kept);
      this.token = token;
    };
  }

  stop(): void {
    this.member.membership = 'none';
    this.member.merged = false;
    this.#turn = undefined;
  }

  start(): void {
    const { member } = this;
    const { fleet, keys, members } = member.bench;
    this.stop();
    this.token.found ??= member.sequence;
    this.#beginEpoch(0n);
    const [clock, token, store] = [
      () => 0,
      { counters: this.#counters() },
      { memory: async () => [...member.memory.values()] },
    ];
    const body = {
      fleet,
      self: member.key.id,
      verify: keys.verify,
      clock,
      logEvent: nothing,
      token,
      store,
    } as unknown as MemberDependencies;
    const run: Driver['run'] = async (_, machine) => member.run(machine(member.member));
    const greet: ServerPort['greet'] = async (hello, memory) =>
      members
        .filter((other) => other !== member && this.#reached.includes(other.position))
        .flatMap((other) => {
          const reply = other.handle({ op: 'hello', hello, memory });
          return isRefusal(reply) ? [] : [{ node: other.key.id, signed: reply }];
        });
    const how = { intervalMs: 1, random: systemRandom, measurement: NO_ID, syncToken: nothing };
    // The task sets `membership` and `merged` on the member itself.
    const added = { run, absence: { isReturning: false, learnFromHellos: nothing } };
    const driver = new Proxy(member, {
      get: (target, name) => Reflect.get(added, name) ?? Reflect.get(target, name),
    }) as unknown as Driver;
    this.#turn = rejoinTask(
      body,
      driver,
      { greet },
      {
        ...how,
        answers: answersToRejoin(fleet),
        readmission: () => this.readmission,
      },
    );
  }

  /** Says hello once, if it still asks. Only the members at these positions receive it. */
  async turn(reached: readonly number[]): Promise<void> {
    this.#reached = reached;
    if ((await this.#turn?.(new AbortController().signal)) === undefined) this.#turn = undefined;
  }

  /** As in a real token, two starts with the same epoch have different sequences. */
  #beginEpoch(above: bigint): bigint {
    const latest = above > this.member.sequence ? above : this.member.sequence;
    this.#starts += 1n;
    this.member.sequence = (((latest >> 32n) + 1n) << 32n) | (this.#starts << 16n);
    return this.member.sequence;
  }

  #counters() {
    const { member, token } = this;
    return {
      vouchedSequence: token.found,
      restart: (above: bigint) => this.#beginEpoch(above),
      vouch: () => Object.assign(token, { found: undefined }),
      quarantine: () => Object.assign(token, { quarantined: true }),
      readmit: (entry: number) => Object.assign(token, { readmitted: Math.max(token.readmitted, entry) }),
      get sequence() {
        return member.sequence;
      },
      get quarantined() {
        return token.quarantined;
      },
      get readmitted() {
        return token.readmitted;
      },
    };
  }
}
