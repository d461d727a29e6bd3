/** The JSON schemas of values that only nodes exchange. They are not in values.ts, which apps load. */
import * as v from '../base/schema.ts';
import type { Certified, Proof } from '../quorum/record.ts';
import type { HelloReply } from '../quorum/requests.ts';
import type { Signed } from '../statements/signed.ts';
import {
  cancelled,
  confirmed,
  copies,
  NODES_MAX,
  provenRegistration,
  signed,
  signedStatement,
  votes,
} from './values.ts';
import { WIRE_NAMES } from './wire-names.ts';

/** Evidence for detecting rollbacks: each member's latest signed start, and its latest vote that was used. */
export const memory: v.Schema<readonly Signed[]> = v.pipe(
  v.array(signedStatement),
  v.maxLength(2 * NODES_MAX),
);

/** The reply to a starting member's hello, with the rollback evidence that the replying member has stored. */
export const helloReply: v.Schema<HelloReply> = v.codec(
  v.strictObject({ ...signed.entries, memory }),
  v.transform(({ signed: bytes, ...rest }): HelloReply => ({ bytes, ...rest })),
  ({ bytes, ...rest }) => ({ signed: bytes, ...rest }),
);

const certified: v.Schema<Certified> = v.strictObject({ votes });

/** The parts of a slot's proof under their JSON names. Wrap an object of them in `v.renamed`. */
export const proofParts = {
  standing: v.exactOptional(provenRegistration),
  attempt: v.exactOptional(certified),
  confirmation: v.exactOptional(confirmed),
  lock: v.exactOptional(votes),
  cancels: v.exactOptional(v.pipe(v.array(cancelled), v.maxLength(32))),
  copies: v.exactOptional(copies),
};

export const proof: v.Schema<Proof> = v.renamed(WIRE_NAMES, v.strictObject(proofParts));
