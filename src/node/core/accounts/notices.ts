/**
 * A notice tells the tenant's service that something happened to an account (docs/integrate/support.md). Each node sends
 * notices about what it recorded itself. Nodes name the same event by the same id, so the service can count
 * it once, and see how many nodes say so.
 *
 * A notice names the account by its id, as the nodes know it. The service finds the person, because it knows
 * all its subjects.
 */
import { type Signer, signedHeaders } from '#platform/system';
import { fail, type Id, toHex, utf8 } from '#protocol/base';
import type { NewEvent, SlotRecord } from '#protocol/member';
import type { Registration } from '#protocol/registration';
import { decodeMessage, hash } from '#protocol/statements';
import type { NoticesPort } from '../ports.ts';
import type { Outbox } from '../store/outbox.ts';

/**
 * Builds the JSON text of the notice for an event.
 * @param time milliseconds since 1970
 * @param active the active registration
 */
export function noticeOf(
  slot: Id,
  { place, passkey, attemptVote, raised }: SlotRecord,
  event: NewEvent,
  time: number,
  active?: Registration['core'],
): string {
  const { kind, generation, digest, count = 1, change, requester } = event;
  // Two guesses at a recovery code may have the same attempt number, so the notice's id includes the blinded
  // element. (Attack: a thief who has the code uses it under the number of an earlier guess, and the service
  // drops the notice as a duplicate.)
  const isAtCode = kind === 'guess' && place.method.kind === 'recovery-code';
  const vote = isAtCode && attemptVote ? decodeMessage('node/attempt-vote', attemptVote.bytes) : undefined;
  // The history merges all guesses since the last success into one event with a count.
  const attempt = vote?.attempt ?? (kind === 'guess' ? event.attempt + count - 1 : event.attempt);
  // Each node counts the uses of a passkey separately, but all see the same element. So the element
  // identifies the use.
  const use =
    place.method.kind === 'passkey' && ['success', 'copied'].includes(kind)
      ? passkey?.element
      : vote?.element;
  const followsRaise =
    kind === 'guess' && raised?.generation === generation && event.attempt === raised.tried + 1;
  // A change that is announced again after it expired is a new event, of which the owner must hear.
  const round = kind === 'announced' && count > 1 ? count : '';
  const id = hash(utf8(JSON.stringify([slot, kind, generation, digest, attempt, use ?? round])));
  return JSON.stringify({
    id,
    account: place.account,
    event: kind,
    way: place.method.kind,
    slot,
    change,
    // Hash the requester together with the account, so that the value does not link the accounts of one
    // device.
    requester: requester && hash(utf8(`${place.account} ${requester}`)),
    // A tombstone's credential names the fleet to which the slot has moved.
    ...(kind === 'deleted' && active?.credential.length && { movedTo: toHex(active.credential) }),
    generation,
    attempt,
    ...(followsRaise && raised.skipped > 0 && { skipped: raised.skipped }),
    time,
  });
}

/**
 * Composes and signs the messages that the server delivers. They hold only notices that this token sealed.
 * @param tenants those whose services get notices
 */
export function signedNotices(
  fleet: Id,
  tenants: readonly string[],
  outbox: Outbox,
  signer: Signer,
): NoticesPort {
  const known = (tenant: string) =>
    tenants.includes(tenant) ? tenant : fail('not-found', 'this tenant gets no notices');
  return {
    async next(name, limit) {
      const tenant = known(name);
      const notices = limit === 0 ? [] : await outbox.next(tenant, limit);
      if (limit > 0 && notices.length === 0) return undefined;
      const body = `{"fleet":"${fleet}","tenant":${JSON.stringify(tenant)},"notices":[${notices.map(({ text }) => text).join()}]}`;
      return {
        headers: await signedHeaders(body, signer),
        body,
        numbers: notices.map(({ number }) => number),
      };
    },
    remove: async (tenant, numbers, isLost) =>
      outbox.remove(
        known(tenant),
        numbers.map((number) => ({ number })),
        isLost,
      ),
  };
}
