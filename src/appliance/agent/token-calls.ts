/**
 * The calls that a ceremony may make to a token in TPM custody. The operator sends each call with the custodians'
 * approval. Neither is trusted: no call reveals a PIN, or signs the caller's own data with the identity key.
 */
import { type KeySpec, NODE_KEYS } from '#hsm/config';
import { type CeremonyToken, certifySpare, requestWithdrawal } from '#hsm/provisioning';
import { encodeJson, signedStatement, votes } from '#protocol/api';
import { tokenKind } from '#protocol/attestation';
import { fail, fromBase64url, idFromBytes, systemRandom, toBase64url } from '#protocol/base';
import { SEALING_SUITES } from '#protocol/fleet';
import * as v from '#protocol/schema';
import { encodeSuccession } from '#protocol/spares';
import { waitProofSchema } from '../custody/gate.ts';
import type { Event } from '../custody/machine.ts';
import { bindingSchema } from '../custody/sealed-policy.ts';
import { spareOf } from '../custody/state.ts';
import { tokenLineageOf } from '../custody/succession.ts';
import { replacementFor } from '../custody/withdrawal.ts';
import { endorsementSchema, makeCredential } from '../tpm/endorsement.ts';
import type { Custody } from './custody-driver.ts';

const key = v.pipe(
  v.picklist(Object.values(NODE_KEYS).map(({ label }) => label)),
  v.transform((label) => Object.values(NODE_KEYS).find((spec) => spec.label === label) as KeySpec),
);
/**
 * A spare from the first ceremony needs only its quote. A later one also needs proof that it has waited in the log.
 */
const acceptance = v.union([
  v.pipe(
    v.string(),
    v.transform((quote) => ({ quote, proof: undefined })),
  ),
  v.strictObject({ quote: v.string(), proof: waitProofSchema, replaces: v.optional(v.string()) }),
]);
const certification = v.strictObject({
  /** The node's succession file, unless this is the node's first token. */
  succession: v.optional(v.string()),
  sealing: v.picklist(SEALING_SUITES),
  token: tokenKind,
  /** The nodes' votes to withdraw the last token of the succession file, if the spare replaces that token. */
  withdrawal: v.optional(votes),
});
const DER_SEQUENCE = 0x30;

export type Call = (argument: unknown) => Promise<unknown>;

export const callWith =
  <T>(schema: v.Schema<T>, work: (argument: T) => Promise<unknown>): Call =>
  async (argument) =>
    work(v.decodeJson(schema, argument, 'the argument'));

export function tokenCalls(custody: Custody) {
  type Work = (token: CeremonyToken) => Promise<unknown>;
  const reading =
    (work: Work): Call =>
    () =>
      custody.use(work);
  const after = (event: Event, work: Work): Promise<unknown> =>
    custody.apply(event).then(() => custody.use(work));
  return {
    probe: reading((token) => token.probe()),
    describe: reading((token) => token.describe()),
    probeCopies: reading((token) => token.probeCopies()),
    tryMisuse: reading((token) => token.tryMisuse()),
    readPages: reading((token) => token.readPages()),
    readKey: callWith(key, (spec) => custody.use((token) => token.readKey(spec))),
    readSpareMark: reading(async (token) => (await token.readSpareMark()) && custody.required.spare),
    createKey: callWith(key, (spec) => after({ kind: 'create' }, (token) => token.createKey(spec))),
    createPages: callWith(v.int(1), (pages) =>
      after({ kind: 'create' }, (token) => token.createPages(pages)),
    ),
    destroyKey: callWith(key, (spec) => after({ kind: 'stop' }, (token) => token.destroyKey(spec))),
    destroyData: () => after({ kind: 'destroy-data' }, (token) => token.destroyData()),
    destroySpareMark: () => after({ kind: 'destroy-data' }, (token) => token.destroySpareMark()),
    bind: callWith(bindingSchema, async (binding) =>
      custody.apply({ kind: 'bind', binding, contents: await custody.readContents() }),
    ),
    approve: callWith(v.nonEmptyText(64), (approval) => custody.apply({ kind: 'approve', approval })),
    /**
     * Signs a certificate request with the TLS key. What a TLS 1.3 handshake signs never begins with a DER
     * SEQUENCE, so the operator cannot use this call to pose as the node to its peers.
     */
    signRequest: callWith(v.string(), async (text) => {
      if (fromBase64url(text)[0] !== DER_SEQUENCE) fail('not-allowed', 'this is no certificate request');
      return toBase64url(await custody.use((token) => token.sign(NODE_KEYS.tls, fromBase64url(text))));
    }),
    /**
     * Makes a challenge for the spare's TPM. The ceremony has that TPM decrypt it, and uses the secret as a quote's
     * nonce.
     */
    challenge: callWith(
      v.object({ ...endorsementSchema.entries, makers: v.string() }),
      async ({ makers: vendors, ...spare }) => {
        const secret = systemRandom(32);
        await custody.apply({ kind: 'challenge', spare, vendors, secret: idFromBytes(secret) });
        return toBase64url(await makeCredential(spare, secret));
      },
    ),
    /**
     * The sealed state decides whether this token has a spare already. The mark in the token cannot, because the
     * operator could remove it by restoring old blocks of the disk.
     */
    acceptSpare: callWith(acceptance, (given) =>
      after({ kind: 'accept-spare', ...given }, async (token) => {
        if ((await token.readSpareMark()) === undefined)
          await token.writeSpareMark(fromBase64url(custody.required.spare ?? ''));
      }),
    ),
    requestWithdrawal: callWith(v.string(), (succession) =>
      custody.use(async (token) => {
        const lineage = tokenLineageOf(custody.required, succession);
        const sign = (bytes: Uint8Array) => token.sign(NODE_KEYS.identity, bytes);
        return encodeJson(
          signedStatement,
          await requestWithdrawal(lineage, sign, replacementFor(custody.required, lineage)),
        );
      }),
    ),
    withdrawSpare: callWith(v.strictObject({ succession: v.string(), votes }), (given) =>
      custody.apply({ kind: 'withdraw-spare', ...given }),
    ),
    certifySpare: callWith(certification, ({ succession, sealing, token: kind, withdrawal }) =>
      custody.use(async (token) => {
        const spare = { ...spareOf(custody.required), token: kind };
        const own = { sealing, sign: (bytes: Uint8Array) => token.sign(NODE_KEYS.identity, bytes) };
        return encodeSuccession(
          await certifySpare(tokenLineageOf(custody.required, succession), own, spare, withdrawal),
        );
      }),
    ),
  };
}
export type TokenCall = keyof ReturnType<typeof tokenCalls> | 'readSlot' | 'take';
