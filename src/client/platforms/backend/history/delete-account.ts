/**
 * Deletes a person's key and then their backups, for the app's backend (docs/integrate/support.md).
 *
 * If a fleet has the key, the nodes make the deletion wait, and the owner's devices can cancel it. If none has, the
 * person may have turned backups off. But a wrong issuer and a restored fleet look the same, and then no device
 * learns of the request. So the app notifies the person, and the backups stay for 30 days, unless there are none.
 */
import { fail, propertiesOf, systemClock, systemRandom, toHex } from '#protocol/base';
import * as v from '#protocol/schema';
import type { AccountManager } from '../../../vault/account-manager.ts';
import { type ConnectOptions, connect } from '../../../vault/connect.ts';
import type { DeletionState } from '../../../vault/deletion/by-handle.ts';
import { memoryTexts } from '../../../vault/device-state/versioned-json.ts';
import type { HistoryHandler } from './handler.ts';

/**
 * How a request has ended. `done`: the key and the backups are gone. `cancelled`: the owner has cancelled it.
 * `changed`: the account has changed, or has a key again. `in-use`: no fleet has a key, but a device still uploads.
 */
export type DeletionOutcome = 'done' | 'cancelled' | 'changed' | 'in-use';

/** A request to delete an account. It begins as `{ user }`. Store it as JSON, and keep it from devices. */
export interface DeletionRequest {
  /** The user's id, as for `HistoryHandler.handle`. */
  readonly user: string;
  /** Set once the request has ended. */
  readonly outcome?: DeletionOutcome;
  /** The time from which a call can delete, in milliseconds since 1970. It can move to a later time. */
  readonly dueAtMs?: number;
  /** How many times the request has been saved. Absent means 0. */
  readonly revision?: number;
  /** The secret id of the announcement at the nodes. */
  readonly id?: string;
  /** The secret handle of that announcement. Absent if no fleet had a key. */
  readonly handle?: string;
  /** Set once a call has found that no fleet has a key. From then on, the request never deletes a key. */
  readonly hasNoKey?: true;
  /** When the user's newest object was written, as the first call found it. */
  readonly lastUploadMs?: number;
}

/** The functions that `deleteAccount` needs from the app's backend. */
export interface DeletionBackend {
  /** Gives the profile, and a `login` that signs a token for this user. A backend without a fleet passes `no-fleet`. */
  readonly optionsFor: ((user: string) => ConnectOptions) | 'no-fleet';
  /** Your `historyHandler`. If your apps pass `remote` to their accounts, it must have `hasKeyRecords`. */
  readonly histories: Pick<HistoryHandler, 'lastUploadMs' | 'deleteAccount'> &
    Partial<Pick<HistoryHandler, 'hasKeyRecords'>>;
  /**
   * Tells the person, as by e-mail, when their backups will be deleted, and how to withdraw the request. Throw if
   * the message was not sent. After an interruption it may be called again.
   */
  notify(user: string, dueAtMs: number): Promise<void>;
  /**
   * Atomically replaces the stored request, but only if it exists and has the revision `replaces`.
   * @returns whether the request was replaced
   */
  save(request: DeletionRequest, replaces: number): Promise<boolean>;
}

const NO_KEY_WAIT_MS = 30 * 86_400_000;

const count = v.exactOptional(v.int(0));
const text = v.exactOptional(v.nonEmptyText());
const requestSchema: v.Schema<Omit<DeletionRequest, 'outcome'>> = v.looseObject({
  user: v.nonEmptyText(),
  // Accept any string, because the sample backend of release 0.8 stored other outcomes.
  outcome: text,
  dueAtMs: v.exactOptional(v.int(1)),
  revision: count,
  id: text,
  handle: text,
  hasNoKey: v.exactOptional(v.literal(true)),
  lastUploadMs: count,
});

/**
 * Advances a request to delete an account by one step. Call it when the person asks, and then daily, until the
 * request has an outcome. If it throws, call it again later with the stored request.
 * @param request as it is stored now
 * @param backend the login, the backups, the message to the person, and the database
 * @returns the request as it is stored afterwards
 * @throws `no-quorum` or `unreachable` unless every fleet and the bucket answer; `superseded` if the stored request
 *   was withdrawn, or another call works on it; `malformed`; `configuration`; what `backend` throws
 * @example
 * const finish = async (stored: { user: string }, backend: Parameters<typeof deleteAccount>[1]) =>
 *   (await deleteAccount(stored, backend)).outcome === 'done';
 */
export function deleteAccount(request: DeletionRequest, backend: DeletionBackend): Promise<DeletionRequest> {
  return deleteAccountWith(connect, request, backend);
}

/** As `deleteAccount`, with a platform's own `connect`. */
export async function deleteAccountWith(
  platformConnect: typeof connect,
  request: DeletionRequest,
  backend: DeletionBackend,
): Promise<DeletionRequest> {
  const stored = parseRequest(request);
  requireBackend(backend);
  return stored.outcome === undefined ? new Deletion(stored, backend).advance(platformConnect) : stored;
}

/** Checks a stored request. A database may give `null` for an absent member, which must not count as the time 0. */
function parseRequest(request: DeletionRequest): DeletionRequest {
  const members = Object.entries(propertiesOf(request)).filter(([, value]) => (value ?? null) !== null);
  const stored = v.decodeJson(requestSchema, Object.fromEntries(members), 'the request');
  if (stored.dueAtMs !== undefined && stored.handle === undefined && !stored.hasNoKey)
    fail('malformed', 'the request: only deleteAccount sets "dueAtMs", and all its members must be stored');
  return stored;
}

function requireBackend(backend: DeletionBackend): void {
  const { optionsFor, notify, save, histories } = backend ?? {};
  const functions = {
    ...(optionsFor !== 'no-fleet' && { optionsFor }),
    notify,
    save,
    'histories.lastUploadMs': histories?.lastUploadMs,
    'histories.deleteAccount': histories?.deleteAccount,
  };
  for (const [name, given] of Object.entries(functions))
    if (typeof given !== 'function') fail('configuration', `deleteAccount needs the function "${name}"`);
}

/** One call's work on a request. It saves the request before each step that destroys something. */
class Deletion {
  #request: DeletionRequest;
  readonly #backend: DeletionBackend;
  readonly #options: ConnectOptions | undefined;

  constructor(request: DeletionRequest, backend: DeletionBackend) {
    this.#request = request;
    this.#backend = backend;
    this.#options = backend.optionsFor === 'no-fleet' ? undefined : backend.optionsFor(request.user);
  }

  async advance(platformConnect: typeof connect): Promise<DeletionRequest> {
    const { id = toHex(systemRandom(16)), handle, hasNoKey } = this.#request;
    const lastUploadMs = this.#request.lastUploadMs ?? (await this.#lastUploadMs());
    // Save first: a repeated announcement must have the same id, and a withdrawn request must delete no key.
    await this.#save({ id, lastUploadMs });
    if (this.#backend.optionsFor === 'no-fleet') {
      if (handle !== undefined)
        fail('configuration', 'a fleet has this request, so "optionsFor" must name it');
      await this.#save({ hasNoKey: true });
      return this.#continueWithoutKey(undefined);
    }
    const { account } = await platformConnect({
      ...(this.#options as ConnectOptions),
      storage: memoryTexts(),
    });
    if (handle !== undefined) return this.#follow(await account.finishDeletion(handle), account);
    if (hasNoKey) return this.#continueWithoutKey(account);
    const announced = await account.announceDeletion(id);
    if (announced.kind === 'nothing') {
      // Save this before the person is promised 30 days. Otherwise a key that reappears could be deleted after only
      // a week.
      await this.#save({ hasNoKey: true });
      return this.#continueWithoutKey(account);
    }
    await this.#save({ handle: announced.handle });
    return this.#follow(announced, account);
  }

  /** Acts on what the nodes say about the deletion of the key. */
  async #follow(state: DeletionState, account: AccountManager): Promise<DeletionRequest> {
    if (state.kind === 'done') return this.#continueAfterFleet(account);
    if (state.kind !== 'waiting') return this.#save({ outcome: state.kind });
    return this.#save({ dueAtMs: this.#nowMs() + Math.ceil(1000 * state.secondsLeft) });
  }

  /**
   * Deletes the backups once the fleet's key is gone, unless they may have a key that the fleet never had. (Attack: a
   * thief with the login registers first, so that no device of the owner can cancel.)
   */
  async #continueAfterFleet(account: AccountManager): Promise<DeletionRequest> {
    const lastUploadMs = await this.#lastUploadMs();
    if (!(await this.#backend.histories.hasKeyRecords?.(this.#request.user)))
      return this.#deleteBackups(lastUploadMs);
    const { handle, dueAtMs, ...request } = this.#request;
    this.#request = request;
    await this.#save({ hasNoKey: true, lastUploadMs });
    return this.#continueWithoutKey(account);
  }

  /** Checks that there is still no key and no new object. Then notifies the person, or deletes backups if due. */
  async #continueWithoutKey(account: AccountManager | undefined): Promise<DeletionRequest> {
    const { user, dueAtMs, lastUploadMs = 0 } = this.#request;
    // Only read the account: an announcement would start deleting a key that the request never covered. The read
    // throws if a fleet that may have a key is unreachable.
    const reading = await account?.read({ isThorough: true });
    if (reading?.isEmpty === false) return this.#save({ outcome: 'changed' });
    // Both upload times come from the bucket's clock. The listing also checks this machine's clock against it.
    const latestMs = await this.#lastUploadMs();
    if (latestMs > lastUploadMs) return this.#save({ outcome: 'in-use' });
    if (dueAtMs !== undefined)
      return this.#nowMs() < dueAtMs ? this.#request : this.#deleteBackups(lastUploadMs);
    // Without an object or an old version there is nothing to lose, even if the login is wrong.
    if (latestMs === 0) return this.#deleteBackups(0);
    await this.#backend.notify(user, this.#nowMs() + NO_KEY_WAIT_MS);
    // The wait begins only now, so that it is never shorter than the message says.
    return this.#save({ dueAtMs: this.#nowMs() + NO_KEY_WAIT_MS });
  }

  /** @param lastUploadMs stops the deletion at a newer object, as when this call stalls and the person signs up again */
  async #deleteBackups(lastUploadMs: number): Promise<DeletionRequest> {
    // Make sure that the request was not withdrawn during this call.
    await this.#save({});
    await this.#backend.histories.deleteAccount(this.#request.user, { lastUploadMs });
    return this.#save({ outcome: 'done' });
  }

  async #lastUploadMs(): Promise<number> {
    const timeMs = await this.#backend.histories.lastUploadMs(this.#request.user);
    return Number.isSafeInteger(timeMs) && timeMs >= 0
      ? timeMs
      : fail('configuration', '"histories.lastUploadMs" must return whole milliseconds, or 0');
  }

  /** @throws `superseded` unless the stored request is the one that this call has read or saved */
  async #save(change: Partial<DeletionRequest>): Promise<DeletionRequest> {
    const { revision = 0 } = this.#request;
    const request = { ...this.#request, ...change, revision: revision + 1 };
    const isSaved = await this.#backend.save(request, revision);
    if (typeof isSaved !== 'boolean')
      fail('configuration', '"save" must return whether it has replaced the stored request');
    if (!isSaved) fail('superseded', 'the request was withdrawn, or another call works on it');
    this.#request = request;
    return request;
  }

  #nowMs(): number {
    return Math.floor((this.#options?.clock ?? systemClock)());
  }
}
