/**
 * Runs the client's protocol state machines. It performs their effects: cryptography, durable records and calls to
 * the fleet.
 */

import { type Envelope, parseEvents } from '#protocol/api';
import { fail, HoldfastError, loadScript } from '#protocol/base';
import {
  blindInput,
  type Call,
  type CallResult,
  type Client,
  type ClientEffect,
  type ClientMachine,
  type Feed,
  fetchOwners,
  isVersion1,
  openRegistration,
  tryElement,
} from '#protocol/client';
import { elementIn } from '#protocol/curve';
import { clientKeyId, slotId } from '#protocol/registration';
import { encodeMessage, type Signed } from '#protocol/statements';
import type { Version1Fleet } from '#protocol/v1';
import { keepDeposited } from '../device-state/kept-registration.ts';
import { keepSpares } from '../device-state/seen-spares.ts';
import { expiryAt, sendPatiently } from '../transport/call-fleet.ts';
import type { Inputs, Session } from './session.ts';

const loadVersion1 = () => loadScript(() => import('#protocol/v1'));
const version1Fleets = new WeakMap<Session, Version1Fleet>();

/**
 * Returns the support for format version 1 in this session.
 * @returns undefined unless the session's fleet has proven a registration of format version 1
 */
export const version1Of = (session: Session): Version1Fleet | undefined => version1Fleets.get(session);

/**
 * Runs a machine to its end. If an effect fails, the error is thrown into the machine.
 * @throws `no-quorum` also when `patienceMs` is over, so that nodes that hang or lie cannot make a person
 *   wait for ever
 */
export async function runMachine<T>(
  session: Session,
  client: Client,
  machine: ClientMachine<T>,
  inputs: Inputs,
): Promise<T> {
  let step = machine.next();
  let leftMs = session.patienceMs;
  while (!step.done) {
    let result: unknown;
    try {
      if (step.value.kind === 'call') {
        const startMs = session.clock();
        result = await callFleet(session, client, step.value.call, leftMs, inputs.signal).finally(() => {
          leftMs -= session.clock() - startMs;
        });
      } else result = await performEffect(session, client, step.value, inputs);
    } catch (error) {
      step = machine.throw(error);
      continue;
    }
    step = machine.next(result);
  }
  return step.value;
}

async function performEffect(
  session: Session,
  client: Client,
  effect: Exclude<ClientEffect, { kind: 'call' }>,
  inputs: Inputs,
): Promise<unknown> {
  const { input, deal, blind: fixedBlind, pendingStore = session.pendingStore, signal } = inputs;
  const { tools, http } = session;
  const slot = slotId(client.place);
  const version1Fleet = version1Of(session);
  switch (effect.kind) {
    case 'recall':
      return pendingStore.load(slot);
    case 'keep':
      if (effect.acknowledged) await keepDeposited(pendingStore, slot, effect.acknowledged);
      return pendingStore.save(slot, effect.pending);
    case 'request':
      return signRequest(session, effect);
    case 'owners':
      return fetchOwnersElsewhere(session, client, signal);
    case 'turn':
      return http.switchCoordinator();
    case 'deal':
      version1Fleet?.refuseDeposit();
      return required(deal)(effect.generation, effect.spares);
    case 'precondition':
      return required(inputs.precondition)();
    case 'blind': {
      const blinded = blindInput(required(input), tools.random, fixedBlind ?? effect.blind);
      return version1Fleet ? { ...blinded, element: elementIn(blinded.element) } : blinded;
    }
    case 'open': {
      const { registration, blind, answers } = effect;
      if (!version1Fleet)
        return openRegistration(client.fleet, registration, required(input), blind, answers, tools);
      const tryOne = (element: Uint8Array) =>
        tryElement(registration, required(input), blind, element, tools);
      return version1Fleet.open(client, registration, answers, tryOne);
    }
  }
}

async function fetchOwnersElsewhere(
  { elsewhere }: Session,
  client: Client,
  signal?: AbortSignal,
): Promise<readonly Signed[]> {
  const statements = elsewhere.map((session) => {
    const there = { ...client, fleet: session.fleet };
    return runMachine(session, there, fetchOwners(there), { signal });
  });
  return (await Promise.all(statements)).flat();
}

function required<T>(value: T | undefined): T {
  if (value === undefined) throw new Error('bug: this operation needs an input that is missing');
  return value;
}

async function signRequest(session: Session, effect: ClientEffect & { kind: 'request' }) {
  const { fleet, clientKey, tools } = session;
  const { kind: _, ...fields } = effect;
  const nonce = tools.random(32);
  const expiry = expiryAt(session);
  const signer = clientKeyId(clientKey.publicKey);
  const bytes = encodeMessage('client/request', { ...fields, fleet: fleet.id, signer, nonce, expiry });
  return { request: { bytes, signature: await clientKey.sign(bytes) }, nonce };
}

async function callFleet(
  session: Session,
  client: Client,
  request: Call,
  leftMs: number,
  signal: AbortSignal | undefined,
): Promise<CallResult> {
  if (leftMs <= 0) fail('no-quorum', 'too few nodes answered in time');
  const { http, clientKey } = session;
  const caller = { clientKey: clientKey.publicKey, method: client.place.method };
  const calling = sendPatiently(session, request, { leftMs, signal }, (call, limitMs) => {
    const { op, ...fields } = call;
    const [body = fields, schema] = version1Of(session)?.body(call) ?? [];
    return session.accessToken.use((accessToken) =>
      http.call(op, { accessToken, ...caller }, body, limitMs, schema, signal),
    );
  });
  const envelope = await calling.catch(async (error) => {
    if (request.op === 'register' && error?.code === 'malformed')
      (await loadVersion1()).explainRefusal(error);
    throw error;
  });
  const { said, refused, votes, activeRegistration, lock, events, copies, restored, imported } = envelope;
  const spares = await keepSpares(session, client.verify, envelope.spares, envelope.withdrawals);
  return {
    said,
    refused,
    ...(votes && { votes }),
    ...(activeRegistration &&
      (isVersion1(activeRegistration.registration)
        ? await readVersion1(session, client, activeRegistration)
        : { activeRegistration })),
    ...(lock && { lock }),
    ...(copies && { copies }),
    ...(restored && { restored }),
    ...(imported && { imported }),
    ...(spares.length > 0 && { spares }),
    ...(events && { feeds: (await Promise.all(events.map(parseFeedOf))).flat() }),
  };
}

async function readVersion1(
  session: Session,
  client: Client,
  activeRegistration: NonNullable<CallResult['activeRegistration']>,
): Promise<Pick<CallResult, 'version1'>> {
  const { readProven, Version1Fleet } = await loadVersion1();
  const version1 = readProven(client, activeRegistration);
  if (version1 === undefined) return {};
  version1Fleets.set(session, version1Of(session) ?? new Version1Fleet());
  return { version1 };
}

/** Skips a feed that does not parse. Its node then counts as unreachable. */
async function parseFeedOf({
  node,
  events: text,
}: NonNullable<Envelope['events']>[number]): Promise<readonly Feed[]> {
  try {
    // Only events of version 1 name their account.
    const parse = text.includes('"account":') ? (await loadVersion1()).parseFeed : parseEvents;
    return [{ node, text, events: parse(text) }];
  } catch (error) {
    if (error instanceof HoldfastError) return [];
    throw error;
  }
}
