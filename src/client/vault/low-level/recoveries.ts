/** Reads one slot, and makes guesses at it. `VaultClient` documents these operations. */

import { HoldfastError, type Id } from '#protocol/base';
import {
  type Client,
  type ClientMachine,
  type Input,
  isHidden,
  pushConfirmation,
  type Recovered,
  recover,
  requireShown,
  type SlotStatus,
} from '#protocol/client';
import type { RecoveryMethodId } from '#protocol/registration';
import type { RecoverOptions } from './options.ts';
import { type StatusFetcher, statusWithRepair, takeStatus } from './read-slot.ts';
import type { Inputs, RunAt, Session } from './session.ts';

/** The parts of the client that a recovery needs, for one slot. */
export interface SlotClient {
  readonly id: Id;
  readonly session: Session;
  readonly client: Client;
  run<T>(start: (client: Client) => ClientMachine<T>, inputs?: Inputs): Promise<T>;
  readonly runAt: RunAt;
  push(): Promise<boolean>;
}

const read = ({ session, client, runAt }: SlotClient, fetchFirst?: StatusFetcher): Promise<SlotStatus> =>
  statusWithRepair(session.pendingStore, client, runAt, fetchFirst);

/**
 * Returns an error handler that treats a slot as empty if the fleet does not know its kind. Release 0.1 answers
 * `malformed` for the slots of contacts, secrets and earlier keys (protocol/v1).
 */
const emptyIfUnknown =
  ({ kind }: RecoveryMethodId) =>
  (error: unknown): SlotStatus => {
    const isLater = kind === 'contacts' || kind === 'secrets' || kind === 'key-history';
    if (isLater && error instanceof HoldfastError && error.code === 'malformed')
      return { reports: [], locked: false };
    throw error;
  };

export async function readSlotStatus(slot: SlotClient, fetchFirst?: StatusFetcher): Promise<SlotStatus> {
  const status = await read(slot, fetchFirst).catch(emptyIfUnknown(slot.client.place.method));
  return requireShown(slot.client, status);
}

export async function readContents(slot: SlotClient): Promise<'registration' | 'lost' | 'votes' | 'nothing'> {
  const status = await read(slot).catch(emptyIfUnknown(slot.client.place.method));
  if (status.registration?.core.tombstone === false) return 'registration';
  if (isHidden(slot.client, status)) return 'lost';
  return status.reports.some(({ voted, generation }) => voted > generation) ? 'votes' : 'nothing';
}

/**
 * How long a prepared status is used. Later the fleet may have been restored, and the person must be told before a
 * guess.
 */
const PREPARED_MS = 300_000;

/** Runs recoveries, and holds their prepared statuses. All clients of one session share one instance. */
export class Recoveries {
  /**
   * The confirmation that `confirmLater` left running. Other operations wait for it, because they share its
   * record.
   */
  confirming = Promise.resolve(true);
  readonly #prepared = new Map<Id, { readonly status: Promise<SlotStatus>; readonly untilMs: number }>();

  async prepare(slot: SlotClient, { onRestored }: RecoverOptions): Promise<void> {
    const status = slot.push().then(() => readSlotStatus(slot));
    this.#prepared.set(slot.id, { status, untilMs: slot.session.clock() + PREPARED_MS });
    await status
      .then(({ fromSnapshot }) => fromSnapshot && onRestored?.(fromSnapshot))
      .catch(() => this.#prepared.delete(slot.id));
  }

  async recover(
    slot: SlotClient,
    input: Input,
    { confirmLater, blind, onRestored }: RecoverOptions,
  ): Promise<Recovered> {
    const { id, session, client, run, runAt } = slot;
    const preparing = this.#prepared.get(id);
    this.#prepared.delete(id);
    const prepared = session.clock() < (preparing?.untilMs ?? 0) ? await preparing?.status : undefined;
    if (prepared === undefined) await slot.push();
    const first = prepared ?? requireShown(client, await read(slot));
    const { fromSnapshot } = first;
    if (fromSnapshot) await onRestored?.(fromSnapshot);

    const seen: SlotStatus[] = [];
    const onStatus = (status: SlotStatus) => void seen.push(status);
    const shortcuts = { ...(prepared ? { prepared } : { current: first }), confirmLater, onStatus };
    const recovered = await run((asking) => recover(asking, shortcuts), { input, blind });
    // Ignore errors while saving the statuses: the guess has been made, and no error may hide its result.
    for (const status of seen)
      await takeStatus(session.pendingStore, client, runAt, status).catch(() => undefined);
    if (confirmLater && recovered.kind === 'opened' && !recovered.confirmed)
      this.confirming = run(pushConfirmation, { signal: undefined }).catch(() => false);
    return fromSnapshot && recovered.kind === 'wrong' ? { ...recovered, fromSnapshot } : recovered;
  }
}
