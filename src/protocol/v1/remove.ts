import { concatBytes, utf8 } from '../base/bytes.ts';
import { verifiedStatements } from '../quorum/client/calls.ts';
import type { Deposited } from '../quorum/client/deposit.ts';
import { type Client, type ClientMachine, perform } from '../quorum/client/effects.ts';
import { explainRefusals } from '../quorum/client/refusals.ts';
import { fetchStatus, nextNumber } from '../quorum/client/status.ts';
import type { Registration } from '../registration/registration.ts';
import { id, struct, u16, u32 } from '../statements/field.ts';
import { SUITE } from '../statements/message.ts';
import { keyId, type Sign, signMessage } from '../statements/signed.ts';
import { encodeTombstone, parseRegistration } from './registration.ts';

const REPLACE_TAG = utf8('\x1aholdfast/v1/unlock/replace');
const replace = struct({
  suite: u16,
  fleet: id,
  signer: id,
  slot: id,
  generation: u32,
  digest: id,
  oldGeneration: u32,
  oldDigest: id,
});

/** @param sign with the unlock key of `old`, which the tombstone has too */
export function* remove(client: Client, old: Registration, sign: Sign): ClientMachine<Deposited> {
  const { fleet } = client;
  const { reports } = yield* fetchStatus(client);
  const used = reports.map((report) => Math.max(report.voted, report.generation));
  const registration = encodeTombstone(old.core, nextNumber(used, fleet));
  const { slot, generation, digest } = parseRegistration(registration, fleet);
  const subject = { fleet: fleet.id, signer: keyId(old.core.unlockKey), slot, generation, digest };
  const bytes = concatBytes(
    REPLACE_TAG,
    replace.write({ ...subject, suite: SUITE, oldGeneration: old.generation, oldDigest: old.digest }),
  );
  const approval = { bytes, signature: sign(bytes) };

  const { request } = yield* perform('request', {
    operation: 'register',
    slot,
    generation,
    digest,
    attempt: 0,
    body: digest,
  });
  const voted = yield* perform('call', { call: { op: 'register', request, registration, approval } });
  const votes = verifiedStatements(client, 'node/register-vote', voted.said, { digest });
  if (votes.length < fleet.quorum) return { kind: 'unfinished', ...explainRefusals(client, voted.refused) };

  const activeRegistration = {
    registration,
    votes: votes.map((vote) => vote.as),
    activation: signMessage('unlock/activate', subject, sign),
  };
  const activated = yield* perform('call', { call: { op: 'activate', activeRegistration } });
  const acks = verifiedStatements(client, 'node/activation-ack', activated.said, { digest });
  if (acks.length < fleet.quorum)
    return { kind: 'unfinished', ...explainRefusals(client, activated.refused) };
  return { kind: 'deposited', generation, acknowledged: acks.length, strangeGuesses: 0 };
}
