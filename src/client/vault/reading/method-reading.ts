/** Describes recovery methods for an `AccountReading`: what they are, who wrote them, and who used them. */
import type { SeenEvent } from '#protocol/client';
import { CONTACTS } from '#protocol/registration';
import type { Account } from '../account.ts';
import { loadOwnWrites } from '../device-state/own-writes.ts';
import { isStandIn } from '../passcode/encoding.ts';
import { activeMethodOf } from '../passkeys/passkey-client.ts';
import { type AccountMethod, type MethodKind, type MethodSlot, methodIdOf } from './reading.ts';
import { isOccupied, type Slot } from './slots.ts';

export const isMethodKind = (kind: string): kind is MethodKind =>
  ['passcode', 'recovery-code', 'passkey', 'contacts'].includes(kind);

function methodIn({ method, registration }: Slot): AccountMethod | undefined {
  if (registration === undefined || !isMethodKind(method.kind)) return undefined;
  const { passkey } = activeMethodOf(method, registration);
  return {
    id: methodIdOf(registration),
    kind: method.kind,
    ...(passkey && { name: passkey.name, relyingParty: passkey.relyingParty }),
  };
}

/** Describes the recovery methods. Each is listed once, even if an unfinished move has it in two fleets. */
export function describeMethods(slots: readonly Slot[]): readonly AccountMethod[] {
  const methods = slots.flatMap((slot) => methodIn(slot) ?? []);
  return [...new Map(methods.map((method) => [method.id, method])).values()];
}

/** @param isOwn tells whether a slot's registration is the current key's */
export function describeSlots(
  slots: readonly Slot[],
  isOwn: (slot: Slot) => boolean,
): Promise<readonly MethodSlot[]> {
  const written = slots.filter(
    (slot) => isMethodKind(slot.method.kind) && (isOccupied(slot) || slot.isRemoved),
  );
  return Promise.all(
    written.map(async (slot) => {
      const { at, registration, version, isLost } = slot;
      const id = at.client.slot(slot.method);
      const isChosen = registration !== undefined && isOwn(slot) && !isStandIn(registration);
      const method = isChosen ? methodIn(slot) : undefined;
      const ownWrites: readonly string[] = await loadOwnWrites(at.pendingStore, id);
      return {
        slot: id,
        ...(method && { method }),
        ...(isLost && { isLost }),
        isWrittenHere: ownWrites.includes(version),
      };
    }),
  );
}

/** Picks the events in which the nodes answered a recovery by contacts. They record such a recovery as a guess. */
export const contactRecoveriesIn = (
  { client }: Pick<Account, 'client'>,
  events: readonly SeenEvent[],
): SeenEvent[] => events.filter(({ kind, slot }) => kind === 'guess' && slot === client.slot(CONTACTS));

export const recoveryIdOf = ({ digest, attempt }: SeenEvent): string => `${digest} ${attempt}`;
