/** Runs the tasks that decide whether this member votes, and keeps their state if the server restarts. */
import { type Id, type Random, systemRandom } from '#protocol/base';
import { answersToRejoin } from '#protocol/member';
import { type Readmission, recordReadmission } from '../counters/readmission.ts';
import type { MemberDependencies } from '../member/dependencies.ts';
import type { Driver } from '../member/driver.ts';
import type { ServerPort } from '../ports.ts';
import type { Timing } from '../time.ts';
import { applyReadmissionTask } from './apply-readmission.ts';
import { readmissionAnnouncer } from './hello.ts';
import type { Loop } from './loop.ts';
import { firstMembership, type RejoinTaskOptions, rejoinTask } from './rejoin.ts';
import { Resync } from './resync.ts';
import type { Tasks, Turn } from './tasks.ts';

export interface MembershipDependencies extends MemberDependencies {
  readonly server: ServerPort;
  readonly tokenClass: 'device' | 'host';
  /** How many others must vouch for this member after a start. By default the smallest safe number. */
  readonly rejoinAnswers?: number;
  readonly random?: Random;
  /** Syncs the token's files. By default it does nothing, because the token syncs what it writes. */
  readonly syncToken?: () => void;
  /** In TPM custody: asks the host to allow an unverified start (appliance/counters/anchored-counters.ts). */
  readonly allowUnverified?: (() => Promise<boolean>) | undefined;
}

export class MembershipTasks {
  readonly #dependencies: MembershipDependencies;
  readonly #driver: Driver;
  readonly #timing: Timing;
  readonly #options: RejoinTaskOptions;
  readonly #announce: () => Promise<void>;
  #resync: Resync | undefined;
  /** The rejoin task; undefined once it has finished. */
  #rejoin: Turn | undefined;
  #loops: Readonly<Record<'rejoin' | 'readmission', Loop>> | undefined;

  constructor(dependencies: MembershipDependencies, driver: Driver, timing: Timing, measurement: Id) {
    this.#dependencies = dependencies;
    this.#driver = driver;
    this.#timing = timing;
    this.#options = {
      intervalMs: timing.rejoinIntervalMs,
      random: dependencies.random ?? systemRandom,
      measurement,
      answers: dependencies.rejoinAnswers ?? answersToRejoin(dependencies.fleet),
      syncToken: () => dependencies.syncToken?.(),
      readmission: () => this.readmission(),
      resync: () => this.resync(),
      allowUnverified: dependencies.allowUnverified,
    };
    this.#announce = readmissionAnnouncer(dependencies, driver, dependencies.server, this.#options);
  }

  start(tasks: Tasks, isHealing: boolean): void {
    const dependencies = this.#dependencies;
    const driver = this.#driver;
    if (this.#loops === undefined) {
      if (!isHealing)
        driver.membership = firstMembership(dependencies.tokenClass, dependencies.token.counters.quarantined);
      this.#rejoin = rejoinTask(dependencies, driver, dependencies.server, this.#options);
    }
    const { rejoinIntervalMs, dueIntervalMs } = this.#timing;
    const apply = applyReadmissionTask(dependencies, driver, this.#timing);
    this.#loops = {
      rejoin: tasks.start('rejoin', (stop) => this.#rejoinTurn(stop), rejoinIntervalMs),
      readmission: tasks.start('readmission', (stop) => this.#readmissionTurn(stop), rejoinIntervalMs),
    };
    tasks.start('apply-readmission', apply, dueIntervalMs);
  }

  wake(): void {
    this.#loops?.rejoin.wake();
    this.#loops?.readmission.wake();
  }

  /**
   * Returns the active readmission. One that belongs to a restore is withheld until the whole snapshot is
   * imported.
   */
  readmission(): Readmission | undefined {
    const readmission = this.#dependencies.readmission?.();
    const { own, isPending } = this.#driver.restore;
    return isPending && readmission?.entry === own?.entry ? undefined : readmission;
  }

  /**
   * Returns the resynchronisation, if this node may run one. After a rollback on an ordinary host, the operator
   * must ask for it. A token that has only missed a restore was not rolled back, and needs no permission.
   */
  resync(): Resync | undefined {
    if (this.#dependencies.resync || this.#driver.absence.isReturning)
      this.#resync ??= new Resync(this.#dependencies, this.#driver, this.#options.random);
    return this.#resync;
  }

  async #rejoinTurn(stop: AbortSignal): Promise<number | undefined> {
    const dependencies = this.#dependencies;
    const driver = this.#driver;
    if (driver.isReplaced) return undefined;
    if (driver.isHealing) return this.#timing.rejoinIntervalMs;
    if (driver.absence.isReturning)
      this.#rejoin ??= rejoinTask(dependencies, driver, dependencies.server, this.#options);
    if (this.#rejoin === undefined) return this.#timing.dueIntervalMs;
    const pauseMs = await this.#rejoin(stop);
    if (pauseMs !== undefined) return pauseMs;
    this.#rejoin = undefined;
    this.#loops?.readmission.wake();
    return 0;
  }

  async #readmissionTurn(stop: AbortSignal): Promise<number> {
    const { token, server, logEvent } = this.#dependencies;
    const { restore, deferred, absence, membership } = this.#driver;
    const { rejoinIntervalMs, dueIntervalMs } = this.#timing;
    if (absence.isReturning) return rejoinIntervalMs;
    const votes = membership === 'full';
    const isRecorded = await recordReadmission(this.readmission(), token.counters, votes, logEvent);
    if (!restore.isLoaded) await restore.load();
    const isTicking = restore.own === undefined || (await restore.tick(votes));
    const isAnnounced = await this.#announceReadmission(votes);
    if (votes && !deferred.isEmpty) await deferred.fetch(server, stop);
    return isRecorded && isTicking && isAnnounced && deferred.isEmpty ? dueIntervalMs : rejoinIntervalMs;
  }

  /** @returns whether nothing is left to announce */
  async #announceReadmission(votes: boolean): Promise<boolean> {
    const { token, tokenClass, allowUnverified } = this.#dependencies;
    const driver = this.#driver;
    const { readmitted } = token.counters;
    // Two cases need no announcement: a token of class `device` is not rolled back with its disk, and in TPM
    // custody the host itself records and limits rollbacks.
    if (tokenClass === 'device' || allowUnverified !== undefined) driver.announcedReadmission = readmitted;
    if (votes && driver.announcedReadmission < readmitted) await this.#announce();
    return driver.announcedReadmission >= readmitted;
  }
}
