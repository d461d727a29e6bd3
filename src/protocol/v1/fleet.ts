/**
 * Lets the current client migrate away from a fleet that still runs release 0.1. It supports status, recovery,
 * cancellation and deletion. The client runs its current state machines, and this file translates where the formats
 * differ. The client loads it when a node shows a registration of that version. Nobody can make a client fall back
 * to it in a newer fleet, because that registration needs the votes of a quorum.
 */

import type { Id } from '../base/bytes.ts';
import { fail, type HoldfastError } from '../base/errors.ts';
import * as v from '../base/schema.ts';
import { registration as registrationBytes, requestBody } from '../codec/api-parts.ts';
import { authorised } from '../codec/client-api.ts';
import { parseEvents } from '../codec/events.ts';
import { decodeText } from '../codec/json.ts';
import { point, signedStatement } from '../codec/values.ts';
import type { Deposited } from '../quorum/client/deposit.ts';
import type {
  Answer,
  Call,
  CallResult,
  Client,
  ClientMachine,
  Feed,
  Opened,
  OpenResult,
} from '../quorum/client/effects.ts';
import { fetchStatus } from '../quorum/client/status.ts';
import { verifyProvenRegistration } from '../quorum/proofs.ts';
import type { Registration } from '../registration/registration.ts';
import { slotId } from '../registration/slot.ts';
import { type Sign, tryVerify } from '../statements/signed.ts';
import { isVersion1 } from './format.ts';
import { openAnswers } from './open-secret.ts';
import { parseRegistration } from './registration.ts';
import { remove } from './remove.ts';

const attemptBody = requestBody({ ...authorised, element: point });
const registerBody = requestBody({
  ...authorised,
  registration: registrationBytes,
  replace: signedStatement,
});

/** One session's state and operations for a fleet of format version 1. */
export class Version1Fleet {
  /** The unlock keys of the registrations that this session opened, by digest. */
  readonly #unlockKeys = new Map<Id, Sign>();

  /** @returns the members of a request's body, and its schema if that is not today's */
  body(call: Call): readonly [members: object, schema: v.Schema] | undefined {
    if (call.op === 'attempt') return [{ request: call.request, element: call.element }, attemptBody];
    if (call.op !== 'register') return undefined;
    if (!isVersion1(call.registration)) refuseDeposit();
    return [{ request: call.request, registration: call.registration, replace: call.approval }, registerBody];
  }

  async open(
    { fleet }: Client,
    { core, digest }: Registration,
    answers: readonly Answer[],
    tryElement: (element: Uint8Array) => Promise<Opened | undefined>,
  ): Promise<OpenResult> {
    const { opened, ...opening } = await openAnswers(answers, fleet.threshold, tryElement);
    if (opened === undefined) return opening;
    this.#unlockKeys.set(digest, opened.sign);
    // Version 1 takes cancellations from the unlock key, and knows no owner key.
    return { ...opening, opened: { ...opened, owner: { publicKey: core.unlockKey, sign: opened.sign } } };
  }

  /** @throws `not-allowed` unless this session opened the registration */
  *remove(client: Client): ClientMachine<Deposited> {
    const { registration } = yield* fetchStatus(client);
    const sign = registration && this.#unlockKeys.get(registration.digest);
    if (registration !== undefined && sign !== undefined) return yield* remove(client, registration, sign);
    const method = client.place.method.kind.replace('-', ' ');
    return fail(
      'not-allowed',
      `this fleet runs an older release, where only the ${method} itself deletes it: give the ${method} too`,
    );
  }

  refuseDeposit(): never {
    return refuseDeposit();
  }
}

function refuseDeposit(): never {
  return fail(
    'not-allowed',
    'this fleet runs an older release, which takes no new passcode, code or key from this program. What it keeps is intact. Get the profile of the new fleet from its operator, then run: holdfast setup --profile FILE, and holdfast move',
  );
}

/** @returns undefined if the registration is not proven, or is of another slot */
export function readProven(
  client: Client,
  activeRegistration: NonNullable<CallResult['activeRegistration']>,
): Registration | undefined {
  const parse = () => parseRegistration(activeRegistration.registration, client.fleet);
  const registration = tryVerify(() => verifyProvenRegistration(client, activeRegistration, parse()));
  return registration?.slot === slotId(client.place) ? registration : undefined;
}

/**
 * Matches the errors with which nodes of release 0.1 refuse today's deposits. For an empty account, nothing
 * else shows their version.
 */
const REFUSED_DEPOSIT = /^expected a registration$|Unrecognized keys?: "(approval|owners|freed)"/;

/** Rethrows the error, or a clearer one if it means that the fleet runs release 0.1. */
export function explainRefusal(error: HoldfastError): never {
  if (REFUSED_DEPOSIT.test(error.message)) refuseDeposit();
  throw error;
}

const events = v.array(v.looseObject({ time: v.number() }));

/**
 * Converts an event feed of version 1, which names the account in each event and lists every guess
 * separately.
 * @throws `malformed`
 */
export function parseFeed(text: string): Feed['events'] {
  const upgraded = decodeText(events, text, 'the events').map(({ account: _, ...event }) => ({
    ...event,
    count: 1,
    firstTime: event.time,
  }));
  return parseEvents(JSON.stringify(upgraded));
}
