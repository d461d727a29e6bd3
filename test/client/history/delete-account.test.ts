/** Checks the guarantees of docs/integrate/support.md for `deleteAccount`, on fixed and generated sequences. */
import '../fast-crypto.ts';
import '../../seed.ts';
import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import { generateKey } from '../../../src/client/index.ts';
import {
  type DeletionBackend,
  type DeletionRequest,
  deleteAccount,
} from '../../../src/client/platforms/backend/history/index.ts';
import { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';
import { runs } from '../../sweep.ts';
import { DAY_MS, PIN } from '../device.ts';

const key = generateKey();

/**
 * What can happen between two calls, or during one. `restore` replaces the fleet with one that lacks the account,
 * and `return` undoes that.
 */
const EVENTS = ['upload', 'turn on', 'turn off', 'cancel', 'restore', 'return', 'withdraw'] as const;
type Event = (typeof EVENTS)[number];
const FAULTS = ['crash before', 'crash after', 'second call', 'call with the same row'] as const;

interface Step {
  readonly days: number;
  readonly before?: Event | undefined;
  readonly isFleetDown?: boolean;
  /** An incident, and the index of the call's use of the backend at which it happens. */
  readonly during?: readonly [Event | (typeof FAULTS)[number], number] | undefined;
}

const crash = (): never => {
  throw Object.assign(new Error('the process has ended'), { code: 'crash' });
};

/** An app's backend with one request. It checks the guarantees at the moment at which the backups are deleted. */
class Backend {
  readonly #fleets = [new MemoryFleet(), new MemoryFleet()] as const;
  fleet = this.#fleets[0];
  /** The subject that the backend signs. */
  subject = 'dana';
  row: DeletionRequest | undefined = { user: 'dana' };
  /** The times of the objects, by the bucket's clock. */
  readonly uploads = [1];
  readonly notifiedOnDays: number[] = [];
  #day = 0;
  #announcedOnDay: number | undefined;
  readonly #cancelledIn = new Set<MemoryFleet>();
  #lastUploadMs = 1;
  /** The newest object when the request was first saved. */
  #uploadAtRequestMs: number | undefined;

  static async withKey(): Promise<Backend> {
    const backend = new Backend();
    await backend.cause('turn on');
    return backend;
  }

  async cause(event: Event): Promise<void> {
    if (event === 'upload') this.uploads.push(++this.#lastUploadMs);
    else if (event === 'withdraw') this.row = undefined;
    else if (event === 'restore' || event === 'return')
      this.fleet = this.#fleets[event === 'restore' ? 1 : 0];
    else await this.#actAsOwner(event);
  }

  async #actAsOwner(event: 'turn on' | 'turn off' | 'cancel'): Promise<void> {
    const vault = await this.fleet.connect('dana');
    const { isEmpty, requests } = await vault.account.read();
    if (event === 'turn on' && isEmpty) await vault.store(PIN, key);
    if (event === 'turn off') await vault.delete(key);
    if (event !== 'cancel' || requests.length === 0) return;
    await vault.cancel(key);
    if (this.row?.handle !== undefined) this.#cancelledIn.add(this.fleet);
  }

  read = async (user = 'dana') => (await this.fleet.connect(user)).account.read();

  newRequest(): void {
    this.row = { user: 'dana' };
    this.notifiedOnDays.length = 0;
    this.#announcedOnDay = undefined;
    this.#uploadAtRequestMs = undefined;
    this.#cancelledIn.clear();
  }

  /** Lets time pass, and makes one call. @returns the outcome, `waiting`, or the code of the error */
  async take({ days, before, ...step }: Step): Promise<string> {
    this.#day += days;
    for (const fleet of this.#fleets) fleet.advance(days * DAY_MS);
    if (before !== undefined) await this.cause(before);
    const { row } = this;
    const result = await this.#call(row, step);
    if (row?.outcome !== undefined) expect(this.row).toBe(row);
    else if (result === 'done' && step.during === undefined) expect(this.uploads).toEqual([]);
    return result;
  }

  async #call(row: DeletionRequest | undefined, { during, isFleetDown }: Omit<Step, 'days'> = {}) {
    if (row === undefined) return 'withdrawn';
    const options = this.fleet.optionsFor(this.subject);
    const atStart = { fleet: this.fleet, uploadMs: Math.max(0, ...this.uploads) };
    const hadKey = !(await this.read(this.subject)).isEmpty;
    let uses = 0;
    const use = async <T>(effect: () => T): Promise<T> => {
      const incident = uses++ === during?.[1] ? during[0] : undefined;
      if (incident === 'crash before') crash();
      else if (incident === 'second call') await this.#call(this.row);
      else if (incident === 'call with the same row') await this.#call(row);
      else if (incident !== undefined && incident !== 'crash after') await this.cause(incident);
      const result = effect();
      return incident === 'crash after' ? crash() : result;
    };
    const fetch: typeof options.fetch = async (url, init) => {
      if (isFleetDown) throw new TypeError('offline');
      if (url.endsWith('register')) this.#announcedOnDay ??= this.#day;
      return options.fetch(url, init);
    };
    const deleteBackups: DeletionBackend['histories']['deleteAccount'] = async (_, limit) => {
      expect(isFleetDown, 'the fleet answers').toBeFalsy();
      expect(this.row, 'the request is neither withdrawn nor ended').toMatchObject({ user: 'dana' });
      expect(this.row).not.toHaveProperty('outcome');
      if (during === undefined) expect((await this.read(this.subject)).isEmpty, 'the key is gone').toBe(true);
      if (during === undefined && this.uploads.length > 0)
        expect(limit).toEqual({ lastUploadMs: atStart.uploadMs });
      if (this.row?.handle !== undefined) {
        expect(this.notifiedOnDays, 'no message has promised 30 days').toEqual([]);
        expect(this.#day - Number(this.#announcedOnDay)).toBeGreaterThanOrEqual(7);
        expect(this.#cancelledIn.has(atStart.fleet), 'the owner has not cancelled').toBe(false);
      } else {
        if (limit?.lastUploadMs === 0 && this.notifiedOnDays.length === 0) expect(atStart.uploadMs).toBe(0);
        else expect(this.#day - Number(this.notifiedOnDays[0])).toBeGreaterThanOrEqual(30);
        expect(hadKey && during?.[0] !== 'turn off', 'no fleet had a key').toBe(false);
        expect(atStart.uploadMs, 'no object is newer').toBeLessThanOrEqual(Number(this.#uploadAtRequestMs));
      }
      await use(() => this.uploads.splice(0));
    };
    return deleteAccount(row, {
      optionsFor: () => ({ ...options, fetch }),
      notify: () => use(() => void this.notifiedOnDays.push(this.#day)),
      save: (request, replaces) => use(() => this.#save(request, replaces)),
      histories: {
        lastUploadMs: () => use(() => Math.max(0, ...this.uploads)),
        deleteAccount: deleteBackups,
      },
    }).then(
      ({ outcome = 'waiting' }) => outcome,
      (error) => (/^(crash|superseded|no-quorum)$/.test(error.code) ? error.code : Promise.reject(error)),
    );
  }

  #save(request: DeletionRequest, replaces: number): boolean {
    if (this.row === undefined || (this.row.revision ?? 0) !== replaces) return false;
    this.row = JSON.parse(JSON.stringify(request));
    this.#uploadAtRequestMs ??= Math.max(0, ...this.uploads);
    return true;
  }
}

/** Lists the results of the calls, one for each step. */
async function resultsOf(backend: Backend, ...steps: readonly Step[]): Promise<string> {
  const results: string[] = [];
  for (const step of steps) results.push(await backend.take(step));
  return results.join();
}

describe('an account with a key', () => {
  it('loses the key and then the backups after the waiting time, although a device still uploads', async () => {
    const backend = await Backend.withKey();
    const results = await resultsOf(backend, { days: 0 }, { days: 6, before: 'upload' }, { days: 1 });
    expect([results, backend.notifiedOnDays]).toEqual(['waiting,waiting,done', []]);
  });

  it.each([
    ['cancel', 'cancelled'],
    ['turn off', 'changed'],
    ['restore', 'changed'],
  ] as const)('keeps its backups after "%s", with the outcome %s', async (before, outcome) => {
    const backend = await Backend.withKey();
    const results = await resultsOf(backend, { days: 0 }, { days: 7, before }, { days: 40 });
    expect([results, backend.uploads]).toEqual([`waiting,${outcome},${outcome}`, [1]]);
  });

  it('keeps its key if the request is withdrawn after the call has read it', async () => {
    const backend = await Backend.withKey();
    const results = await resultsOf(backend, { days: 0 }, { days: 7, during: ['withdraw', 0] });
    expect([results, (await backend.read()).isEmpty]).toEqual(['waiting,superseded', false]);
  });

  it('is not deleted if the owner cancels after the first call crashed before saving the deletion handle', async () => {
    const steps: Step[] = [
      { days: 0, during: ['crash before', 2] },
      { days: 1, before: 'cancel' },
    ];
    expect(await resultsOf(await Backend.withKey(), ...steps)).toBe('crash,cancelled');
  });

  it('continues a request that the sample of release 0.8 has stored, with null for absent members', async () => {
    const backend = await Backend.withKey();
    const announced = await (await backend.fleet.connect('dana')).account.announceDeletion('id');
    const { handle } = announced as { handle: string };
    backend.row = { user: 'dana', id: 'id', handle, outcome: null, dueAtMs: null } as never;
    backend.fleet.advance(7 * DAY_MS);
    const stub = stubOf(backend.fleet);
    expect(await deleteAccount(backend.row!, stub)).toMatchObject({ outcome: 'done' });
    expect((await backend.read()).isEmpty).toBe(true);
  });
});

describe('an account for which no fleet has a key', () => {
  it('has its backups deleted 30 days after the user was notified, and the user is notified only once', async () => {
    const backend = await Backend.withKey();
    const results = await resultsOf(
      backend,
      { days: 2, before: 'turn off' },
      { days: 29.99 },
      { days: 0.02 },
    );
    expect([results, backend.notifiedOnDays]).toEqual(['waiting,waiting,done', [2]]);
  });

  it('is deleted at once, without a notification, if it has no object and no old version', async () => {
    const fleet = new MemoryFleet();
    const histories = { lastUploadMs: async () => 0, deleteAccount: vi.fn(async () => undefined) };
    const backend = { ...stubOf(fleet), histories, notify: vi.fn(async () => undefined) };
    expect(await deleteAccount({ user: 'dana' }, backend)).toMatchObject({ outcome: 'done' });
    // With this limit, the deletion stops at any object that is uploaded meanwhile.
    expect(histories.deleteAccount.mock.calls).toEqual([['dana', { lastUploadMs: 0 }]]);
    expect(backend.notify).not.toHaveBeenCalled();
    const promised = {
      user: 'dana',
      hasNoKey: true,
      lastUploadMs: 0,
      dueAtMs: fleet.nowMs + DAY_MS,
    } as const;
    expect(await deleteAccount(promised, backend)).not.toHaveProperty('outcome');
  });

  it('counts the 30 days from when the notification was sent, not from a call that crashed before sending it', async () => {
    const steps: Step[] = [{ days: 0, during: ['crash before', 4] }, { days: 30 }, { days: 29 }, { days: 1 }];
    expect(await resultsOf(new Backend(), ...steps)).toBe('crash,waiting,waiting,done');
  });

  it.each([2, 3, 4])(
    'does not delete a key that reappears after the backend crashed at step %d, around sending the notification',
    async (at) => {
      const backend = await Backend.withKey();
      const first: Step = { days: 0, before: 'restore', during: ['crash after', at] };
      expect(await resultsOf(backend, first, { days: 1, before: 'return' })).toBe('crash,changed');
    },
  );

  it('keeps the key and the backups of a device that uploads, if the backend signs a wrong subject', async () => {
    const backend = await Backend.withKey();
    backend.subject = 'Dana';
    expect(await resultsOf(backend, { days: 0 }, { days: 30, before: 'upload' })).toBe('waiting,in-use');
  });

  it('counts as in use, and gets no notification, if a device uploads after a first call that found the fleet down', async () => {
    const backend = new Backend();
    const results = await resultsOf(backend, { days: 0, isFleetDown: true }, { days: 1, before: 'upload' });
    expect([results, backend.notifiedOnDays]).toEqual(['no-quorum,in-use', []]);
  });

  it('announces nothing, and keeps the backups, when a restored fleet gets the key back', async () => {
    const backend = await Backend.withKey();
    const results = await resultsOf(backend, { days: 0, before: 'restore' }, { days: 30, before: 'return' });
    expect([results, (await backend.read()).requests]).toEqual(['waiting,changed', []]);
  });

  it('keeps the backups if the request is withdrawn just before their deletion', async () => {
    expect(await resultsOf(new Backend(), { days: 0 }, { days: 30, during: ['withdraw', 1] })).toBe(
      'waiting,superseded',
    );
  });

  it('deletes nothing while a retiring fleet does not answer, which may have the key', async () => {
    const fleet = new MemoryFleet();
    const stub = stubOf(fleet);
    const request = await deleteAccount({ user: 'dana' }, stub);
    fleet.stop(1, 2, 3);
    fleet.replace();
    fleet.advance(30 * DAY_MS);
    await expect(deleteAccount(request, stub)).rejects.toMatchObject({ code: 'no-quorum' });
    expect(stub.histories.deleteAccount).not.toHaveBeenCalled();
  });
});

/** Returns a backend with one old object, which takes every request. */
function stubOf(fleet: MemoryFleet): DeletionBackend {
  return {
    optionsFor: (user) => fleet.optionsFor(user),
    histories: { lastUploadMs: async () => 1, deleteAccount: vi.fn() },
    notify: vi.fn(),
    save: async () => true,
  };
}

it.each([
  [{ user: '' }, {}, 'user'],
  [{ user: 'dana', dueAtMs: '1' }, {}, 'dueAtMs'],
  [{ user: 'dana', dueAtMs: 1 }, {}, 'only deleteAccount sets'],
  [{ user: 'dana', outcome: '' }, {}, 'outcome'],
  [{ user: 'dana' }, { notify: undefined }, '"notify"'],
  [{ user: 'dana' }, { save: async () => undefined }, '"save" must return'],
  [
    { user: 'dana' },
    { histories: { lastUploadMs: async () => undefined, deleteAccount() {} } },
    'lastUploadMs',
  ],
])('refuses the request %j or its backend, and names the cause', async (request, changed, cause) => {
  const backend = { ...stubOf(new MemoryFleet()), ...changed } as DeletionBackend;
  await expect(deleteAccount(request as never, backend)).rejects.toThrow(cause);
});

const rarely = <T>(arbitrary: fc.Arbitrary<T>): fc.Arbitrary<T | undefined> =>
  fc.oneof({ arbitrary: fc.constant(undefined), weight: 2 }, { arbitrary, weight: 1 });
const step: fc.Arbitrary<Step> = fc.record({
  days: fc.constantFrom(0, 1, 6, 7, 23, 29, 30),
  before: rarely(fc.constantFrom(...EVENTS)),
  isFleetDown: fc.nat(7).map((roll) => roll === 7),
  during: rarely(fc.tuple(fc.constantFrom(...FAULTS, ...FAULTS, ...EVENTS), fc.nat(4))),
});

it('deletes backups only when the manual allows it, and an undisturbed request then deletes everything', () =>
  fc.assert(
    fc.property(fc.boolean(), fc.array(step, { minLength: 3, maxLength: 6 }), async (hasKey, steps) => {
      const backend = hasKey ? await Backend.withKey() : new Backend();
      await resultsOf(backend, ...steps);
      backend.newRequest();
      const hasNothing = backend.uploads.length === 0 && (await backend.read()).isEmpty;
      const results = await resultsOf(backend, { days: 0 }, { days: 30 });
      expect(results).toBe(hasNothing ? 'done,done' : 'waiting,done');
      expect((await backend.read()).isEmpty).toBe(true);
    }),
    { numRuns: runs(15, 300), plugins: [fc.unbiased()] },
  ));
