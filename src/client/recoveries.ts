/** Reads one slot, and makes guesses at it. `VaultClient` documents these operations. */
import type { Id } from '#protocol/base';
import {
  type Client,
  type ClientMachine,
  fetchStatus,
  type Input,
  isHidden,
  pushConfirmation,
  type Recovered,
  recover,
  requireShown,
  type SlotStatus,
} from '#protocol/client';
import type { SlotAddress, WayIn } from '#protocol/registration';
import { keepSeen, statusWithRepair } from './kept-registration.ts';
import { emptyIfUnknown } from './old-names.ts';
import type { RecoverOptions } from './options.ts';
import type { Inputs, Session } from './session.ts';

/** What these need of the client, for one slot. */
export interface SlotClient {
  readonly id: Id;
  readonly session: Session;
  readonly place: SlotAddress;
  run<T>(start: (client: Client) => ClientMachine<T>, inputs?: Inputs): Promise<T>;
  /** As `run`, for any slot of the account. */
  runAt<T>(way: WayIn, start: (client: Client) => ClientMachine<T>): Promise<T>;
  push(): Promise<boolean>;
}

export async function readSlotStatus({
  session: { fleet, memos },
  place,
  runAt,
}: SlotClient): Promise<SlotStatus> {
  const asked = statusWithRepair(memos, { fleet, place }, runAt);
  return requireShown({ fleet }, await asked.catch(emptyIfUnknown(place.way)));
}

export async function readContents({
  session,
  place,
  run,
}: SlotClient): Promise<'registration' | 'lost' | 'votes' | 'nothing'> {
  const status = await run(fetchStatus).catch(emptyIfUnknown(place.way));
  if (status.registration?.core.tombstone === false) return 'registration';
  if (isHidden(session, status)) return 'lost';
  return status.reports.some(({ voted, generation }) => voted > generation) ? 'votes' : 'nothing';
}

/** All clients of one session share it. */
export class Recoveries {
  /** What `confirmLater` left. Other operations wait for it, because they share its memo. */
  confirming = Promise.resolve(true);
  readonly #prepared = new Map<Id, Promise<SlotStatus>>();

  async prepare(slot: SlotClient): Promise<void> {
    const status = slot.push().then(() => readSlotStatus(slot));
    this.#prepared.set(slot.id, status);
    await status.catch(() => this.#prepared.delete(slot.id));
  }

  async recover(
    { id, session, run, push }: SlotClient,
    input: Input,
    { confirmLater, blind }: RecoverOptions,
  ): Promise<Recovered> {
    const preparing = this.#prepared.get(id);
    this.#prepared.delete(id);
    if (preparing === undefined) await push();
    const seen: SlotStatus[] = [];
    const onStatus = (status: SlotStatus) => void seen.push(status);
    const shortcuts = { prepared: await preparing, confirmLater, onStatus };
    const recovered = await run((client) => recover(client, shortcuts), { input, blind });
    for (const status of seen) await keepSeen(session.memos, session.fleet, status);
    if (confirmLater && recovered.kind === 'opened' && !recovered.confirmed)
      this.confirming = run(pushConfirmation, { signal: undefined }).catch(() => false);
    return recovered;
  }
}
