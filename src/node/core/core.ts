/**
 * The member of a node with its tasks: rejoining, readmission, locks and erasures. It reaches token, store,
 * clocks and server only through ports. main.ts builds it, and socket/serve.ts connects it to the server.
 *
 * It outlives its servers. So a new server resets no guess delay, rate limit or nonce.
 */

import { isInReserve } from '#hsm/token';
import { fail, type Id, NO_ID, systemRandom, toBase64url } from '#protocol/base';
import { nodeOf } from '#protocol/fleet';
import { requireNoTakeover, signStatement, startsId } from '#protocol/member';
import { ALL_METHODS, slotId } from '#protocol/registration';
import type { Message, Signed } from '#protocol/statements';
import { readWithdrawal } from '#protocol/votes';
import type { MethodReport } from './accounts/support.ts';
import { CounterLists } from './counters/counter-lists.ts';
import type { KnownWithdrawals } from './fleet/withdrawals.ts';
import type { SnapshotReply } from './fleet-snapshots/api.ts';
import { SnapshotImporter } from './fleet-snapshots/importer.ts';
import { importSigner, restoreSigner } from './fleet-snapshots/restore-statement.ts';
import { SnapshotWriter } from './fleet-snapshots/writer.ts';
import { Driver } from './member/driver.ts';
import { MemberService } from './member/member.ts';
import type { CorePort, MemberHealth } from './ports.ts';
import { permits, type RunningCode } from './startup/measurement.ts';
import { copiesTask } from './tasks/copies.ts';
import { dueTask } from './tasks/due.ts';
import type { Loop } from './tasks/loop.ts';
import { lostRecordsTask } from './tasks/lost-records.ts';
import { type MembershipDependencies, MembershipTasks } from './tasks/membership.ts';
import { Pacer } from './tasks/pacer.ts';
import { RepairProgress } from './tasks/repair-progress.ts';
import { type TakeoverPort, takeoverTask } from './tasks/takeover.ts';
import { jitter, Tasks } from './tasks/tasks.ts';
import { DEFAULT_TIMING, type Timing } from './time.ts';

export interface CoreDependencies extends MembershipDependencies {
  readonly timing?: Partial<Timing>;
  /** Without it, this member votes for no withdrawal of a spare. */
  readonly withdrawals?: KnownWithdrawals | undefined;
  /** Set for a successor token in TPM custody. */
  readonly takeover?: TakeoverPort | undefined;
  /** Whether to compare the whole store with the token after each start. By default not. */
  readonly countsLostRecords?: boolean;
  /**
   * The running code's measurement, and the permitted ones. Default: unmeasured code, with no restriction.
   */
  readonly code?: RunningCode;
}

/**
 * A rebuilt store starts its change feed at the current time multiplied by this factor, which grows faster
 * than any feed. Peers keep their cursors into the lost store's feed. If the new feed began at 0 and grew
 * past a cursor between two reads, that peer would miss the first changes.
 */
const CURSORS_PER_MS = 16;

export class Core implements CorePort {
  readonly member: MemberService;
  readonly snapshots: SnapshotWriter;
  readonly importer: SnapshotImporter;
  readonly restored: CorePort['restored'];
  readonly imported: CorePort['imported'];
  readonly opened: Promise<void>;
  readonly #dependencies: CoreDependencies;
  readonly #timing: Timing;
  readonly #code: RunningCode;
  readonly #driver: Driver;
  readonly #tasks: Tasks;
  readonly #lists: CounterLists;
  readonly #membership: MembershipTasks;
  readonly #copying: RepairProgress;
  readonly #forked = new Set<Id>();
  readonly #peerMeasurements = new Map<Id, Id>();
  #loops: Readonly<Record<'due' | 'copies', Loop>> | undefined;

  /** The caller closes token and store. */
  constructor(dependencies: CoreDependencies) {
    this.#dependencies = dependencies;
    this.#timing = { ...DEFAULT_TIMING, ...dependencies.timing };
    this.#code = dependencies.code ?? { measurement: NO_ID, permitted: [] };
    this.#driver = new Driver(dependencies, () => this.#loops?.due.wake());
    this.#tasks = new Tasks(dependencies.logEvent, dependencies.timer);
    this.#copying = new RepairProgress('copies', dependencies);
    dependencies.fleet.successors.onFork(({ node: peer, incarnation, known, chain }) => {
      if (!this.#forked.has(peer))
        dependencies.logEvent('chain-forked', {
          peer,
          incarnation,
          known: toBase64url(known),
          chain: toBase64url(chain),
        });
      this.#forked.add(peer);
    });
    this.snapshots = new SnapshotWriter(dependencies, this.#driver);
    this.importer = new SnapshotImporter(dependencies, this.#driver);
    this.restored = restoreSigner(this.#driver);
    this.imported = importSigner(this.#driver);
    const pull = (slot: Id) => dependencies.server.pull(slot);
    this.#lists = new CounterLists(dependencies, this.#driver, this.#timing.rejoinIntervalMs);
    this.#membership = new MembershipTasks(dependencies, this.#driver, this.#timing, this.#code.measurement);
    this.member = new MemberService(
      dependencies,
      this.#driver,
      pull,
      (hello) => this.#greeted(hello),
      this.#lists,
    );
    // Ignore a failure here. The first protocol machine loads the limits again, and reports the error.
    this.opened = this.#driver.limits.load().catch(() => undefined);
  }

  /** Number of accounts' slots that the token counts. Valid once `opened` has resolved. */
  get slots(): number {
    return this.#dependencies.token.counters.slots - this.#driver.limits.slots;
  }

  get requests(): number {
    return this.member.requests;
  }

  async start(isHealing: boolean): Promise<void> {
    if (this.#loops !== undefined) fail('not-allowed', 'the core has started already');
    const dependencies = this.#dependencies;
    const driver = this.#driver;
    const { rejoinIntervalMs, dueIntervalMs, lockRetryMs, catchUpIntervalMs } = this.#timing;
    driver.isHealing = isHealing;
    if (isHealing) dependencies.store.beginFeedAt(CURSORS_PER_MS * Math.floor(dependencies.clock()));
    const vary = jitter(dependencies.random ?? systemRandom);
    const due = dueTask(dependencies, driver, dependencies.server, {
      intervalMs: dueIntervalMs,
      retryMs: lockRetryMs,
      vary,
    });
    const copies = copiesTask(dependencies, driver, {
      intervalMs: catchUpIntervalMs,
      pacer: new Pacer({ ...dependencies, requests: () => this.requests }),
      progress: this.#copying,
    });
    if (dependencies.countsLostRecords)
      this.#tasks.start('lost-records', lostRecordsTask(dependencies, driver, this.#timing), dueIntervalMs);
    if (dependencies.takeover)
      this.#tasks.start(
        'takeover',
        takeoverTask(dependencies, driver, dependencies.takeover, rejoinIntervalMs),
        rejoinIntervalMs,
      );
    this.#membership.start(this.#tasks, isHealing);
    this.#loops = {
      due: this.#tasks.start('due', due, dueIntervalMs),
      copies: this.#tasks.start('copies', copies, catchUpIntervalMs),
    };
  }

  get readmitted(): number {
    return this.#dependencies.token.counters.readmitted;
  }

  async restoreState(): Promise<SnapshotReply<'restoreState'>> {
    const { restore, membership } = this.#driver;
    await restore.load();
    return {
      node: this.#dependencies.self,
      sealingKey: this.#dependencies.token.sealingKey,
      votes: membership === 'full',
      isNewSuccessor: this.#dependencies.chain !== undefined && this.slots === 0,
      snapshot: this.#dependencies.restored?.()?.snapshot,
      isPending: restore.isPending,
      othersAbsent: (restore.own && this.#membership.readmission()?.othersAbsent) ?? 0,
    };
  }

  /**
   * Signs this member's vote to withdraw a spare.
   * @param request another site's vote to withdraw its spare
   * @throws `no-quorum`, `not-allowed`, `not-signed`
   */
  async voteWithdrawal(request: Signed): Promise<Signed> {
    const { withdrawals } = this.#dependencies;
    const driver = this.#driver;
    // Vote only after the rollback check has passed. (Attack: roll this member back to before the spare's
    // takeover.)
    if (withdrawals === undefined || driver.membership !== 'full' || !driver.merged)
      return fail('no-quorum', 'this node does not vote, or has not heard enough others since its start');
    while (!driver.limits.isLoaded) await driver.limits.load();
    await driver.run([], (member) => requireNoTakeover(member, request));
    withdrawals.accept(request);
    return driver.run([], (member) => signStatement(member, 'node/withdrawal', readWithdrawal([request])));
  }

  async healed(): Promise<void> {
    this.#driver.isHealing = false;
    this.#membership.wake();
    this.#loops?.copies.wake();
  }

  /** Call it when another fleet entry becomes active. It may contain a readmission. */
  entryChanged(): void {
    this.#membership.wake();
  }

  async sequences(): Promise<ReadonlyMap<Id, bigint>> {
    const { fleet, store } = this.#dependencies;
    const ids = fleet.nodes.flatMap(({ id }) => [id, startsId(id)]);
    return new Map(await Promise.all(ids.map(async (id) => [id, await store.seen(id)] as const)));
  }

  cursor(peer: Id): Promise<number> {
    return this.#driver.deferred.cursor(peer);
  }

  async keepCursor(peer: Id, cursor: number): Promise<void> {
    if (nodeOf(this.#dependencies.fleet, peer) === undefined) fail('not-found', 'the fleet has no such node');
    await this.#driver.deferred.keepCursor(peer, cursor);
  }

  #greeted({ signer, measurement }: Message<'node/hello'>): void {
    this.#peerMeasurements.set(signer, measurement);
    if (!permits(this.#code, measurement))
      this.#dependencies.logEvent('peer-runs-other-code', { peer: signer, measurement });
  }

  async health(): Promise<MemberHealth> {
    const { token, store } = this.#dependencies;
    const { membership, isReplaced, lostShares, missing, startLostMs, locks, happened } = this.#driver;
    const resync = this.#membership.resync();
    const lostKeys = [...lostShares.values()].filter((loss) => loss === 'lost-by-fleet').length;
    const notVoting = isReplaced ? 'replaced' : 'starting';
    const repairs = [resync?.progress, this.#copying].flatMap((step) => step?.current ?? []);
    return {
      membership: membership === 'full' ? 'voting' : membership === 'none' ? notVoting : 'quarantined',
      sequence: token.counters.sequence,
      ...(lostShares.size > 0 && { lostShares: lostShares.size }),
      ...(lostKeys > 0 && { lostKeys }),
      ...(missing.counted > 0 && { lostRecords: missing.counted }),
      ...(startLostMs !== undefined && { startLostMs }),
      ...(this.#forked.size > 0 && { forked: [...this.#forked] }),
      ...(resync && token.counters.quarantined && { resync: resync.obstacles }),
      ...(repairs.length > 0 && { repairs }),
      hasRoom: token.counters.hasRoom && !isInReserve(token.counters),
      fillPercent: Math.floor(100 * (token.counters.fillRatio ?? 0)),
      measurement: this.#code.measurement,
      peerMeasurements: this.#peerMeasurements,
      waiting: locks.waiting,
      happened,
      store: store.answers,
      isFull: store.isFull,
      ...(await store.counts()),
    };
  }

  /** Returns what support staff may see of an account (support.ts). */
  async account(tenant: string, account: Id): Promise<readonly MethodReport[]> {
    const slots = ALL_METHODS.map((method) => slotId({ tenant, account, method }));
    return (await Promise.all(slots.map((slot) => this.#driver.show(slot)))).flatMap(
      (method) => method ?? [],
    );
  }

  /** Ends the tasks until the next `start`. Resolves when no slot is in use any more. */
  async stop(): Promise<void> {
    await Promise.all([this.#tasks.stop(), this.#lists.stop()]);
    this.#loops = undefined;
    await this.#driver.locks.free();
  }
}
