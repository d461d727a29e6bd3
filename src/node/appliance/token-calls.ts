/**
 * What a ceremony may ask of a token in the custody of the TPM. The operator sends each call, with the custodians'
 * approval. Neither is trusted: no call gives away a PIN, or signs what the caller chooses with the identity key.
 */
import { randomBytes } from 'node:crypto';
import { type KeySpec, NODE_KEYS } from '#hsm/config';
import { type CeremonyToken, certifySpare } from '#hsm/provisioning';
import { type HeldToken, parseQuote, tokenKind, verifyQuote } from '#protocol/attestation';
import { concatBytes, fail, fromBase64url, type Id, idFromBytes, toBase64url } from '#protocol/base';
import {
  encodeSuccession,
  keyId,
  parseEntry,
  parseSuccession,
  SEALING_SUITES,
  verifyP256,
  verifySuccession,
} from '#protocol/formats';
import * as v from '#protocol/schema';
import type { Custody } from './custody.ts';
import { attestationKeyOf, endorsementSchema, isEndorsed, makeCredential } from './endorsement.ts';
import { termsSchema } from './terms.ts';

const key = v.pipe(
  v.picklist(Object.values(NODE_KEYS).map(({ label }) => label)),
  v.transform((label) => Object.values(NODE_KEYS).find((spec) => spec.label === label) as KeySpec),
);
const certification = v.strictObject({
  /** The file so far, unless this is the node's first token. */
  succession: v.optional(v.string()),
  sealing: v.picklist(SEALING_SUITES),
  token: tokenKind,
});
const DER_SEQUENCE = 0x30;

/** @param image the measurement of the running image */
export function tokenCalls(custody: Custody, image: Id) {
  const call =
    <T>(schema: v.Schema<T>, work: (token: CeremonyToken, argument: T) => Promise<unknown>) =>
    (argument: unknown): Promise<unknown> =>
      custody.use((token) => work(token, v.decodeJson(schema, argument, 'the argument')));
  const plain = (work: (token: CeremonyToken) => Promise<unknown>) => call(v.unknown(), work);
  const bound = () => custody.state?.bound ?? fail('not-allowed', 'this token belongs to no fleet yet');
  // Attack: custodians destroy the counters, and make new ones.
  const unbound = (token: CeremonyToken): CeremonyToken =>
    custody.state?.bound ? fail('not-allowed', 'this token is complete') : token;
  let challenged: { readonly attestationKey: Uint8Array; readonly secret: Uint8Array } | undefined;
  return {
    probe: plain((token) => token.probe()),
    describe: plain((token) => token.describe()),
    probeCopies: plain((token) => token.probeCopies()),
    tryMisuse: plain((token) => token.tryMisuse()),
    readPages: plain((token) => token.readPages()),
    readKey: call(key, (token, spec) => token.readKey(spec)),
    createKey: call(key, (token, spec) => unbound(token).createKey(spec)),
    createPages: call(v.int(1), (token, pages) => unbound(token).createPages(pages)),
    destroyKey: call(key, (token, spec) => token.destroyKey(spec)),
    destroyData: plain((token) => token.destroyData()),
    destroySpareMark: plain((token) => token.destroySpareMark()),
    readSpareMark: plain(async (token) => (await token.readSpareMark()) && custody.state?.spare),
    bind: call(termsSchema, (_, terms) => custody.bind(terms)),
    approve: call(v.nonEmptyText(64), (_, approval) => custody.update((state) => ({ ...state, approval }))),
    /** No TLS handshake begins as a certificate request does. */
    signRequest: call(v.string(), async (token, text) => {
      if (fromBase64url(text)[0] !== DER_SEQUENCE) fail('not-allowed', 'this is no certificate request');
      return toBase64url(await token.sign(NODE_KEYS.tls, fromBase64url(text)));
    }),
    /** The ceremony carries the result to the spare's TPM, and uses what that decrypts as the nonce of a quote. */
    challenge: call(v.object({ ...endorsementSchema.entries, makers: v.string() }), async (_, spare) => {
      if (!isEndorsed(spare.certificate, spare.makers, bound().terms.makers))
        fail('not-allowed', "no maker to which this token is bound has certified the spare's TPM");
      challenged = { attestationKey: attestationKeyOf(spare), secret: randomBytes(32) };
      return toBase64url(await makeCredential(spare, challenged.secret));
    }),
    acceptSpare: call(v.string(), async (token, quote) => {
      const { attestationKey, secret } = challenged ?? fail('missing', 'the challenge comes first');
      const attested = verifyQuote(parseQuote(quote), attestationKey, idFromBytes(secret), verifyP256);
      if (attested.image !== image) fail('not-allowed', "the spare's host runs another image than this one");
      const keys = keysOfSpare(attested.custody, custody.statement);
      // In the seal, because the disk's blocks can be put back, and the token's mark with them.
      await custody.update((state) =>
        (state.spare ?? toBase64url(keys)) === toBase64url(keys)
          ? { ...state, spare: toBase64url(keys) }
          : fail('not-allowed', 'the token has certified a spare already'),
      );
      if ((await token.readSpareMark()) === undefined) await token.writeSpareMark(keys);
    }),
    certifySpare: call(certification, async (token, { succession, sealing, token: kind }) => {
      const { terms, identityKey } = bound();
      const keys = fromBase64url(custody.state?.spare ?? fail('not-allowed', 'no spare was accepted'));
      const [{ fleet } = fail('alarm', 'an entry without a fleet')] = parseEntry(terms.entry).fleets;
      const before =
        succession === undefined
          ? verifySuccession(fleet, keyId(fromBase64url(identityKey)), [], verifyP256)
          : parseSuccession(succession, [fleet], verifyP256);
      const own = { sealing, sign: (bytes: Uint8Array) => token.sign(NODE_KEYS.identity, bytes) };
      const spare = { identityKey: keys.subarray(0, 33), sealingKey: keys.subarray(33), token: kind };
      return encodeSuccession(await certifySpare(before, own, spare));
    }),
  };
}
export type TokenCall = keyof ReturnType<typeof tokenCalls> | 'readSlot' | 'take';

/** A spare opens all shares of its site, so it must be no easier to open than the token. @throws `not-allowed` */
export function keysOfSpare(spare: HeldToken | undefined, own: HeldToken | undefined): Uint8Array {
  const refuse = (why: string): never => fail('not-allowed', `this is no spare for this token: ${why}`);
  if (!spare?.isOwn || spare.bound === undefined)
    return refuse('its image has not made its PIN and its keys');
  if (spare.bound.terms !== own?.bound?.terms) refuse('it is bound to other terms');
  // Whoever had the PIN may have put keys of their own there. A security officer elsewhere can do as much.
  const waysBack = [...spare.waysBack, ...(spare.isHandedOver ? (['officer'] as const) : [])];
  const more = waysBack.find((way) => !own?.waysBack.includes(way));
  if (more !== undefined) refuse(`it has a way back that the token has not (${more})`);
  return concatBytes(fromBase64url(spare.bound.identityKey), fromBase64url(spare.bound.sealingKey));
}
