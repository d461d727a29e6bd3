/**
 * Finds out what the HSM can do by trying it, with session objects only, so that nothing stays behind. A node
 * probes at every start. It refuses to start (`token-unsuitable`) if the HSM lacks something, and names it.
 * `holdfast token check` prints the findings.
 *
 * The main test runs the whole chain. It seals a share on the host, opens and evaluates it in the token, and
 * compares the result with RFC 9497, appendix A.3.1.1. Every known mechanism and form is tried on every HSM.
 * A profile only says which come first.
 */

import { compress } from '#platform/openssl';
import { fail } from '#protocol/base';
import { SEALING_SUITES } from '#protocol/fleet';
import { probeObjectFormat } from '../../counters/object-format.ts';
import {
  type Handle,
  HsmError,
  type Module,
  modelOf,
  P11,
  type Session,
  type TokenInfo,
  unpadded,
} from '../binding/pkcs11.ts';
import { probeMacKey } from '../keys/mac-key.ts';
import { NODE_KEYS } from '../keys/roles.ts';
import { requireSignature, sign } from '../keys/sign.ts';
import { type Profile, profiles, recognise } from '../profiles.ts';
import { opens } from '../shares/client-share.ts';
import { CONTEXT_BYTES, withKeyPair } from '../shares/key-agreement.ts';
import { dropTransportKey, PLAIN_READ, readouts } from '../shares/readout.ts';
import { evaluate, type ShareSuite, withShare } from '../shares/share.ts';
import { requireVector, TEST_ELEMENT, tryWithoutPublicKey, withTestShare } from '../shares/test-share.ts';
import { firstThatWorks, type Refusal, refusalOf, refuse } from './candidates.ts';
import { type Claims, claimsOf } from './claims.ts';
import { isSet } from './refusal.ts';

export interface Findings extends Claims {
  readonly profile: Profile;
  readonly suite: ShareSuite;
  readonly model: string;
  readonly manufacturer: string;
  readonly serial: string;
}

const NEEDED: readonly (readonly [name: string, mechanism: number])[] = [
  ['CKM_ECDSA', P11.CKM_ECDSA],
  ['CKM_EC_KEY_PAIR_GEN', P11.CKM_EC_KEY_PAIR_GEN],
  ['CKM_ECDH1_DERIVE', P11.CKM_ECDH1_DERIVE],
  ['CKM_SHA256_HMAC', P11.CKM_SHA256_HMAC],
];

/**
 * The numbers under which HSMs offer AES-KWP. On some HSMs, CKM_AES_KEY_WRAP_PAD uses a different padding, and so
 * fails the trial.
 */
const KWP = [
  P11.CKM_AES_KEY_WRAP_KWP,
  P11.CKM_AES_KEY_WRAP_PAD,
  P11.CKM_LUNA_AES_KWP,
  P11.CKM_CLOUDHSM_AES_KEY_WRAP_ZERO_PAD,
];

/**
 * The ways to unwrap a share: the standard one, and two others. NSS refuses an EC key without CKA_NSS_DB, but
 * does not read its value.
 */
const UNWRAPS: readonly Partial<ShareSuite>[] = [
  {},
  { protectsAfterUnwrap: true },
  { shareExtra: { [P11.CKA_NSS_DB]: Uint8Array.of(0) } },
];

/**
 * @param name of a profile; by default the HSM is recognised by CK_TOKEN_INFO
 * @throws `token-unsuitable` naming what is missing; `configuration` for an unknown profile
 */
export function probeToken(
  module: Module,
  slot: Handle,
  session: Session,
  info: TokenInfo,
  name?: string,
): Findings {
  const profile = chooseProfile(info, name);
  const has = module.mechanisms(slot);
  requireMechanisms(has, profile);
  probeSigning(session);
  probeMacKey(session);
  const suite = probeShares(session, has, profile);
  // Probe this last, because Yubico's module hangs permanently after it has refused a private data object.
  probeObjectFormat(session);
  return { ...describeToken(info, name), suite };
}

const wrappingOf = (has: ReadonlySet<number>, { wrapping }: Profile): number[] =>
  [...new Set([wrapping ?? [], KWP].flat())].filter((mechanism) => has.has(mechanism));

/** @returns a sentence that names all mechanisms that are missing, if any is */
export function describeMissing(has: ReadonlySet<number>, profile: Profile): string | undefined {
  const missing = NEEDED.filter(([, mechanism]) => !has.has(mechanism)).map(([name]) => name);
  const expected = profile.wrapping === undefined ? KWP : [profile.wrapping];
  if (wrappingOf(has, profile).length === 0)
    missing.push(`AES-KWP (${expected.map((mechanism) => `0x${mechanism.toString(16)}`).join(' or ')})`);
  return missing.length > 0 ? `the token lacks ${missing.join(', ')}` : undefined;
}

/** @throws `token-unsuitable` naming all mechanisms that are missing */
export function requireMechanisms(has: ReadonlySet<number>, profile: Profile): void {
  const missing = describeMissing(has, profile);
  if (missing !== undefined) fail('token-unsuitable', missing, { profile: profile.name });
}

/** @throws `configuration` as `chooseProfile` */
export function describeToken(info: TokenInfo, name?: string): Omit<Findings, 'suite'> {
  const profile = chooseProfile(info, name);
  return {
    profile,
    ...claimsOf(info, profile),
    model: modelOf(info),
    manufacturer: unpadded(info.manufacturerID),
    serial: unpadded(info.serialNumber),
  };
}

/** @throws `configuration` for an unknown profile, or if a software token would get the profile of an HSM */
export function chooseProfile(info: Pick<TokenInfo, 'manufacturerID' | 'model'>, text?: string): Profile {
  const [, name = text, kdf] = /^(.+),kdf=(0x[0-9a-fA-F]{1,8})$/.exec(text ?? '') ?? [];
  const recognised = recognise(info);
  const chosen = name === undefined ? recognised : profiles.find((profile) => profile.name === name);
  if (chosen === undefined) {
    const known = profiles.map((profile) => profile.name).join(' ');
    return fail('configuration', 'unknown HSM profile', { profile: name ?? '', known });
  }
  if (recognised.software && !chosen.software) {
    fail('configuration', 'a simulated token must not take the profile of an HSM', {
      profile: chosen.name,
      recognised: recognised.name,
    });
  }
  return kdf === undefined ? chosen : { ...chosen, kdf: Number(kdf) };
}

/** Signs with a new key, and verifies on the host. @throws `token-unsuitable` */
export function probeSigning(session: Session): void {
  const bytes = Buffer.from('holdfast probe');
  const trial = () =>
    withKeyPair(session, 'sign', (key, point) =>
      requireSignature(compress(point), bytes, sign(session, key, 'p256-sign', bytes)),
    );
  // Use a search as the control, because the default control, making a key pair, is part of this trial.
  const refusal = refusalOf(session, trial, () =>
    session.find({ [P11.CKA_LABEL]: NODE_KEYS.identity.label }),
  );
  if (refusal !== undefined) refuse('the token does not sign with ECDSA', [refusal]);
}

/**
 * Probes how the token unwraps shares, and then how the result of ECDH can be read out of it.
 * @throws `token-unsuitable` naming the calls that the HSM refuses
 */
export function probeShares(session: Session, has: ReadonlySet<number>, profile: Profile): ShareSuite {
  const opening = probeOpening(session, has, profile);
  const suites = readouts(has, opening.wrapping).map((readout) => ({ ...opening, readout }));
  return firstThatWorks(
    session,
    suites,
    (suite) => tryShares(session, suite),
    'the token hands out no plain result of ECDH, read or wrapped',
  );
}

function probeOpening(session: Session, has: ReadonlySet<number>, profile: Profile): ShareSuite {
  const { kdf } = profile;
  const all: Refusal[] = [];
  const refusedAtUnwrap: ShareSuite[] = [];
  for (const unwrap of UNWRAPS) {
    for (const wrapping of wrappingOf(has, profile)) {
      for (const points of profile.points) {
        const common = { ...unwrap, wrapping, points, kdf, readout: PLAIN_READ };
        const refusals = SEALING_SUITES.map((name) =>
          refusalOf(session, () => tryOpening(session, { ...common, sealings: [name] })),
        );
        const [first, ...others] = SEALING_SUITES.filter((_, i) => refusals[i] === undefined);
        if (first !== undefined) return { ...common, sealings: [first, ...others] };
        for (const [i, name] of SEALING_SUITES.entries())
          if (isUnwrapRefusal(refusals[i])) refusedAtUnwrap.push({ ...common, sealings: [name] });
        // Do not report refusals of the NSS variant. Other HSMs refuse its attribute, which says nothing
        // about what they lack.
        if (unwrap.shareExtra === undefined) all.push(...refusals.filter((refusal) => refusal !== undefined));
      }
    }
  }
  const isForm = refusedAtUnwrap.some(
    (suite) => refusalOf(session, () => tryWithoutPublicKey(session, suite)) === undefined,
  );
  const cause = isForm ? ', because it takes PKCS#8 only without the public key, which every share has' : '';
  return refuse(`no sealed share opens inside this token${cause}`, all);
}

const isUnwrapRefusal = (refusal: Refusal | undefined): boolean =>
  refusal instanceof HsmError && refusal.call === 'C_UnwrapKey';

/**
 * Opens a test share with the first of `suite.sealings`, and checks that no intermediate key is readable or
 * extractable. Some HSMs accept a template and then ignore it.
 */
export function tryOpening(session: Session, suite: ShareSuite): void {
  const requireInside = (key: Handle, what: string): void => {
    if (isSet(session, key, P11.CKA_VALUE))
      fail('token-unsuitable', `C_GetAttributeValue reveals ${what}, although it is sensitive`);
    if (isSet(session, key, P11.CKA_EXTRACTABLE))
      fail('token-unsuitable', `C_WrapKey could export ${what}: the token makes it extractable`);
  };
  withTestShare(session, suite.sealings[0], (sealing, call) =>
    withShare(session, sealing, suite, call, (share) => requireInside(share, 'a share'), requireInside),
  );
}

/**
 * Seals a share on the host by the first of these suites, and opens and evaluates it in the token.
 * @throws if the HSM fails or returns a wrong result
 */
function tryShares(session: Session, suite: ShareSuite): void {
  try {
    withTestShare(session, suite.sealings[0], (sealing, call, point) => {
      requireVector(evaluate(session, sealing, suite, call, TEST_ELEMENT));
      if (opens({ session, suite, sealing, point }, { ...call, context: new Uint8Array(CONTEXT_BYTES) }))
        fail('token-unsuitable', 'a share opens in another context');
    });
  } finally {
    dropTransportKey(session);
  }
}
