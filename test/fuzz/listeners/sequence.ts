/**
 * Plays a sequence of steps at both listeners of a node, for a new account. Every answer must be as
 * documented, and none may be an alarm. A request that fails, or comes with a stranger's pass, must leave the
 * counters as they were (invariant 5). statements.ts checks what was signed.
 */

import { deepStrictEqual, ok } from 'node:assert';
import { randomUUID } from 'node:crypto';
import { encodeCaller, toPeerRequest } from '../../../src/node/core/login/request-codec.ts';
import { HoldfastError } from '../../../src/protocol/base/errors.ts';
import {
  envelope,
  errorBody,
  type PublicOperation,
  publicOperations,
  requests,
} from '../../../src/protocol/codec/client-api.ts';
import { decodeText, encodeJson } from '../../../src/protocol/codec/json.ts';
import { type PeerOperation, peerOperations } from '../../../src/protocol/codec/peer-api.ts';
import { WIRE_NAMES } from '../../../src/protocol/codec/wire-names.ts';
import type { StatementRequest } from '../../../src/protocol/quorum/member/handler.ts';
import { PASSCODE } from '../../../src/protocol/registration/slot.ts';
import type { Signed } from '../../../src/protocol/statements/signed.ts';
import type { BenchMember } from '../../protocol/quorum/bench.ts';
import { Account } from './account.ts';
import type { Site } from './site.ts';
import { damaged, decodeSteps, type Step } from './step.ts';

interface Call {
  readonly operation: PeerOperation;
  readonly body: object;
  readonly question?: StatementRequest;
}

/** A label for which the key of the bench is a point of the curve, as a pass requires. */
const CLIENT = 'laptop';

/** @returns the account, and the paths that answered with 200 @throws if the node breaks a rule */
export async function play(
  site: Site,
  input: Uint8Array,
): Promise<{ account: Account; served: readonly string[] }> {
  const { bench, traces, body, driver } = site.node;
  const client = bench.keys.make(CLIENT);
  const own = await site.accessTokenFor(randomUUID(), client.publicKey);
  const account = new Account(bench, await site.accessTokens.check(own, PASSCODE, client.publicKey), client);
  const served: string[] = [];
  for (const step of decodeSteps(input)) {
    if (step.what === 'time passes') bench.pass(step.value * 1000);
    else if (step.what === 'false lock') account.stateFalseLock(step);
    else await send(callOf(step.what, step, account), step);
  }
  account.said.check(account.deal(0).registration.slot);
  return { account, served };

  async function send(call: Call, step: Step): Promise<void> {
    if (call.question && (step.to === 'first' || step.to === 'second'))
      return hear(askDirectly(bench.members[step.to === 'first' ? 0 : 1], call.question));
    const { slot, core } = account.deal(step.deal).registration;
    const open =
      step.to === 'public' && publicOperations.find((name) => name === step.what.replace('-vote', ''));
    const isStranger = step.damage === 'pass of a stranger' && (open || 'accessToken' in call.body);
    const accessToken = isStranger ? await site.accessTokenFor('stranger', client.publicKey) : own;
    const { path, request, reply, value } = open
      ? asClient(open, { method: core.place.method, clientKey: client.publicKey, ...call.body })
      : asPeer(call, accessToken);
    const before = await body.token.counters.read(slot);
    const { status, text } = await site.post(
      path,
      accessToken,
      damaged(encodeJson<unknown>(request, value), step),
    );
    // A coordinator does not wait until its own member has stored the acknowledgements of a success.
    await driver.locks.free();
    const context = `${JSON.stringify(step)} got ${status} ${text.slice(0, 1000)} ${site.errors.join('')}`;
    ok(status < 500 && !text.includes('"alarm"'), context);
    // A coordinator takes a member that throws for one that is out of reach.
    ok(!traces.includes('peer-unreachable'), `a member threw: ${context}`);
    hear(decodeText<unknown>(status === 200 ? reply : errorBody, text, context));
    if (status === 200) served.push(path);
    // The valid parts of a proof count, even if a later part fails.
    if (isStranger || (status !== 200 && step.what !== 'teach'))
      deepStrictEqual(await body.token.counters.read(slot), before, `invariant 5: ${context}`);
  }

  function hear(answer: unknown): void {
    if (typeof answer !== 'object' || answer === null || answer instanceof Uint8Array || 'changes' in answer)
      return;
    if ('signature' in answer) account.said.add(answer as Signed);
    else for (const part of Object.values(answer)) hear(part);
  }
}

function callOf(
  what: Exclude<Step['what'], 'time passes' | 'false lock'>,
  step: Step,
  account: Account,
): Call {
  const { slot, core } = account.deal(step.deal).registration;
  switch (what) {
    case 'cancel':
      return { operation: what, body: { place: core.place, cancelled: account.cancelled(step) } };
    case 'events':
      return { operation: what, body: encodeCaller(account.authorised(what, step)) };
    case 'teach':
      return { operation: what, body: { proof: account.proof(step) } };
    case 'proof':
      return { operation: what, body: { slot } };
    case 'changes':
      return { operation: what, body: { after: step.choice, limit: step.attempt + 1 } };
    case 'inventory':
      return { operation: what, body: { after: slot, limit: step.attempt + 1 } };
    case 'bundle':
      return { operation: what, body: { have: slot } };
    case 'counters':
      return { operation: what, body: { hello: account.hello(step, true), page: step.attempt } };
    case 'spares':
      return { operation: what, body: { spares: [account.hello(step)] } };
    default: {
      const question = account.question(what, step);
      return { operation: 'ask', body: toPeerRequest(question), question };
    }
  }
}

function asClient(operation: PublicOperation, body: object) {
  const request = requests[operation];
  const names: string[] = Object.keys((request as never)['entries']).map(
    (name) => WIRE_NAMES[name as 'way'] ?? name,
  );
  const value = Object.fromEntries(Object.entries(body).filter(([name]) => names.includes(name)));
  return { path: `/v1/${operation}`, request, reply: envelope, value };
}

function asPeer({ operation, body }: Call, accessToken: string) {
  return {
    path: `/peer/v1/${operation}`,
    ...peerOperations[operation],
    value: { ...body, ...('accessToken' in body && { accessToken }) },
  };
}

function askDirectly(member: BenchMember, question: StatementRequest): unknown {
  try {
    return member.handle(question, 2);
  } catch (error) {
    if (error instanceof HoldfastError && error.code !== 'alarm') return undefined;
    throw error;
  }
}
