/**
 * Recovers the secret with a passkey: fetches nonces from the nodes, has the authenticator sign them, and
 * sends the assertion with a blinded element, as for a passcode. The input of the element is the value that
 * the passkey returns (PRF). Nothing is counted, so nothing needs to be saved: after an interruption, ask the
 * passkey again.
 */

import type { Id } from '../../base/bytes.ts';
import { fail } from '../../base/errors.ts';
import type { Registration } from '../../registration/registration.ts';
import { hash } from '../../statements/signed.ts';
import type { Assertion } from '../assertion.ts';
import { maxFaulty } from '../certificate.ts';
import { send, signQuery, verifiedStatements } from './calls.ts';
import {
  type CallResult,
  type Client,
  type ClientMachine,
  type Opened,
  perform,
  switchCoordinator,
} from './effects.ts';
import { type NodeAnswer, verifiedAnswers } from './recover.ts';
import { explainRefusals, failWithCause, type Refusals } from './refusals.ts';

/** Result of a recovery with a passkey. */
export type RecoveredByPasskey =
  /** The passkey opened the secret. `liars`: nodes whose answers were wrong. */
  | {
      readonly kind: 'opened';
      readonly opened: Opened;
      readonly registration: Registration;
      readonly liars: readonly Id[];
    }
  /** The authenticator returned another value than when the passkey was added. */
  | { readonly kind: 'another-value' }
  /** No passkey is registered in this slot. */
  | { readonly kind: 'nothing' }
  /** Too few nodes answered. Nothing was counted: ask the passkey again. */
  | ({ readonly kind: 'unfinished' } & Refusals);

/**
 * Fetches the nodes' nonces for the challenge. While some are missing, it tries at least n-q+1 coordinators, so
 * that one of them is honest. (Attack: the coordinator leaves out honest nodes, and the recovery fails, however
 * often the person touches it.)
 * @param client of any recovery method of the account
 * @throws `no-quorum` if fewer than t nodes answer
 */
export function* fetchNonces(client: Client): ClientMachine<Assertion['nonces']> {
  const { account } = client.place;
  const { nodes, threshold } = client.fleet;
  const known = new Map<Id, Uint8Array>();
  let refusals: CallResult['refused'] = [];
  for (let tries = 0; tries < nodes.length; tries += 1) {
    const { said, refused, nonce } = yield* send(yield* signQuery(client, 'nonce'));
    refusals = [...refused, ...refusals];
    for (const { signer, own } of verifiedStatements(client, 'node/nonce', said, { account, nonce }))
      known.set(signer, own);
    const isEnough =
      known.size === nodes.length || (known.size >= threshold && tries >= maxFaulty(client.fleet));
    if (isEnough) return [...known].map(([node, own]) => ({ node, nonce: own }));
    yield* switchCoordinator();
  }
  return failWithCause(
    explainRefusals(client, refusals),
    `fewer than ${threshold} nodes are ready for a passkey`,
  );
}

/**
 * Sends the assertion and opens the secret with the answers.
 * @param client of the passkey's own slot
 * @throws `passkey-refused` if more than `maxFaulty` nodes refuse the assertion
 */
export function* recoverWithAssertion(
  client: Client,
  registration: Registration,
  assertion: Assertion,
): ClientMachine<RecoveredByPasskey> {
  const { slot, generation, digest } = registration;
  const { blind, element } = yield* perform('blind', {});
  const answers = new Map<Id, NodeAnswer>();
  let refusals: CallResult['refused'] = [];
  for (let tries = 0; tries < client.fleet.nodes.length; tries += 1) {
    const { request, nonce } = yield* perform('request', {
      operation: 'assert',
      slot,
      generation,
      digest,
      attempt: 0,
      body: hash(element),
    });
    const reply = yield* send({ call: { op: 'assert', request, element, assertion }, nonce });
    for (const answer of verifiedAnswers(client, registration, { attempt: 0, element }, reply))
      answers.set(answer.node, answer);
    refusals = [...reply.refused, ...refusals];
    if (answers.size >= client.fleet.threshold) {
      const { opened, sure, liars } = yield* perform('open', {
        registration,
        blind,
        answers: [...answers.values()],
      });
      const lyingNodes = [...answers.values()]
        .filter(({ index }) => liars.includes(index))
        .map(({ node }) => node);
      if (opened !== undefined) return { kind: 'opened', opened, registration, liars: lyingNodes };
      if (sure) return { kind: 'another-value' };
    }
    // Nodes answer the same element again, so the next coordinator can deliver answers that this one left
    // out.
    yield* switchCoordinator();
  }
  // Refusals are not signed, so believe them only after every node has been tried as coordinator.
  const why = explainRefusals(client, refusals);
  if (why.agreed?.code === 'passkey-refused')
    fail('passkey-refused', "the nodes refuse the passkey's signature, or it came too late");
  return { kind: 'unfinished', ...why };
}
