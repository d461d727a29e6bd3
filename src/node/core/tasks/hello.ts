/** Says hello to the other members: after a start (rejoin.ts), and when this token has recorded a readmission. */
import type { Id, Random } from '#protocol/base';
import { type CoordinatorMachine, type RejoinVerdict, type Replies, signStatement } from '#protocol/member';
import type { Message } from '#protocol/statements';
import { weakQuorum } from '#protocol/votes';
import type { Readmission } from '../counters/readmission.ts';
import type { MemberDependencies } from '../member/dependencies.ts';
import type { Driver } from '../member/driver.ts';
import { MACHINES } from '../member/machines.ts';
import type { ServerPort } from '../ports.ts';

export type HelloFields = Omit<Message<'node/hello'>, 'fleet' | 'signer' | 'nonce'>;

export interface HelloOptions {
  readonly random: Random;
  /** How many others must vouch. */
  readonly answers: number;
  /** Returns the readmission in the active fleet entry, if any. */
  readonly readmission: () => Readmission | undefined;
  /** The measurement of the running code. Peers compare it, but nothing depends on it. */
  readonly measurement: Id;
  /**
   * Called before others hear of a start, and before this member votes. It syncs the token's files, so that a
   * power cut does not erase the record of the start.
   */
  readonly syncToken: () => void;
}

/** Sends a hello, and returns the verdict on the answers. @param isOwn as in `RejoinOptions` */
type SayHello = (fields: HelloFields, isOwn: (sequence: bigint) => boolean) => Promise<RejoinVerdict>;

export function helloSender(
  { fleet, self, store, verify, machines = MACHINES }: MemberDependencies,
  driver: Driver,
  server: Pick<ServerPort, 'greet'>,
  options: HelloOptions,
): SayHello {
  /** The first hello of the current start. The other members keep only that one. */
  let first: HelloFields | undefined;
  return async (fields, isOwn) => {
    if (first?.started !== fields.started) first = fields;
    const nonce = options.random(32);
    const hello = await driver.run([], (member) => signStatement(member, 'node/hello', { ...fields, nonce }));
    const asking = { self, hello, memory: await store.memory(), answers: options.answers, isOwn };
    // A hostile server could pass the hello back to this member. Drop that answer, so that it cannot vouch for itself.
    const answers = (await server.greet(hello, asking.memory)).filter(({ node }) => node !== self);
    const timeouts = { startMs: 0, lingerMs: 0, limitMs: 0 };
    const verdict = replay(machines.rejoin(fleet, verify, asking, timeouts), answers);
    const present = fleet.nodes.length - 1 - (options.readmission()?.othersAbsent ?? 0);
    // A verdict with `above` means that the others know this epoch or a later one from a start that the token
    // has forgotten. In that case they have not stored this hello, so it has announced nothing.
    if (!('above' in verdict) && verdict.newSince.size >= Math.min(weakQuorum(fleet), present))
      driver.announcedReadmission = Math.max(driver.announcedReadmission, first.readmitted);
    return verdict;
  };
}

/**
 * Tells the others that this token has recorded a readmission. After that, a host that rolls the token back cannot
 * use the same fleet entry to have it vote again.
 */
export function readmissionAnnouncer(
  dependencies: MemberDependencies,
  driver: Driver,
  server: Pick<ServerPort, 'greet'>,
  options: HelloOptions,
): () => Promise<void> {
  const { counters } = dependencies.token;
  const sayHello = helloSender(dependencies, driver, server, options);
  let fields: HelloFields | undefined;
  return async () => {
    const { readmitted, sequence: found } = counters;
    if (fields?.readmitted !== readmitted) {
      fields = {
        found,
        started: await counters.restart(found),
        readmitted,
        measurement: options.measurement,
      };
      options.syncToken();
    }
    const { started } = fields;
    await sayHello(fields, (sequence) => started <= sequence && sequence <= counters.sequence);
  };
}

/** Runs a machine over replies that the server has collected already. */
function replay<T>(machine: CoordinatorMachine<T>, replies: Replies['said']): T {
  const arrivals = replies.map(({ node, signed }) => ({ from: node, reply: signed }));
  let step = machine.next();
  while (!step.done)
    step = machine.next(step.value.kind === 'next' ? { arrival: arrivals.shift(), now: 0 } : undefined);
  return step.value;
}
