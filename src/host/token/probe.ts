/**
 * Finds out what the HSM can do by trying it, with session objects only, so that nothing stays behind. A node
 * probes at every start. It refuses to start (`token-unsuitable`) if the HSM lacks something, and names it.
 * `holdfast token check` prints the findings.
 *
 * The main test runs the whole chain. It seals a share on the host, opens and evaluates it in the token, and compares
 * the result with RFC 9497, appendix A.3.1.1. It tries the profile's combinations of mechanisms and point forms until
 * one works with a sealing suite, and then the other suites.
 */
import { equalBytes } from '../../protocol/base/bytes.ts';
import { fail, HoldfastError } from '../../protocol/base/errors.ts';
import { SEALING_SUITES } from '../../protocol/fleet/fleet.ts';
import { answerOf, asRefusal, isGone } from './failure.ts';
import { type Handle, HsmError, type Module, P11, type Session, type TokenInfo, unpadded } from './pkcs11.ts';
import { type Profile, profiles } from './profiles.ts';
import { CONTEXT_BYTES, evaluate, opens, type ShareSuite } from './share.ts';
import { TEST_ELEMENT, VECTOR, withTestShare } from './test-share.ts';

export interface Findings {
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
  ['CKM_GENERIC_SECRET_KEY_GEN', P11.CKM_GENERIC_SECRET_KEY_GEN],
];

/**
 * @param name of a profile; by default the HSM is recognised by CK_TOKEN_INFO
 * @throws `token-unsuitable` naming what is missing; `configuration` for an unknown profile
 */
export function probeToken(module: Module, slot: Handle, session: Session, info: TokenInfo, name?: string): Findings {
  const profile = chooseProfile(info, name);
  const has = module.mechanisms(slot);
  requireMechanisms(has, profile);
  probeDataObject(session);
  return { ...describeToken(info, name), suite: probeShares(session, has, profile) };
}

const wrappingOf = (has: ReadonlySet<number>, { wrapping }: Profile): number[] => wrapping.filter((mechanism) => has.has(mechanism));

/** @throws `token-unsuitable` naming all mechanisms that are missing */
export function requireMechanisms(has: ReadonlySet<number>, profile: Profile): void {
  const missing = NEEDED.filter(([, mechanism]) => !has.has(mechanism)).map(([name]) => name);
  if (wrappingOf(has, profile).length === 0)
    missing.push(`AES-KWP (${profile.wrapping.map((mechanism) => `0x${mechanism.toString(16)}`).join(' or ')})`);
  if (missing.length > 0) fail('token-unsuitable', `the token lacks ${missing.join(', ')}`, { profile: profile.name });
}

/** @throws `configuration` as `chooseProfile` */
export function describeToken(info: TokenInfo, name?: string): Omit<Findings, 'suite'> {
  return {
    profile: chooseProfile(info, name),
    model: unpadded(info.model),
    manufacturer: unpadded(info.manufacturerID),
    serial: unpadded(info.serialNumber),
  };
}

/**
 * @throws `configuration` for an unknown profile, or if a simulated token would get the profile of a real HSM. The
 *   fleet entry says what the profile says.
 */
export function chooseProfile(info: Pick<TokenInfo, 'manufacturerID' | 'model'>, name?: string): Profile {
  const recognised = profiles.find((profile) => profile.matches(info));
  const chosen = name === undefined ? recognised : profiles.find((profile) => profile.name === name);
  if (chosen === undefined) {
    const known = profiles.map((profile) => profile.name).join(' ');
    return fail('configuration', 'unknown HSM profile', { profile: name ?? '', known });
  }
  if (recognised?.simulated && !chosen.simulated) {
    fail('configuration', 'a simulated token must not take the profile of an HSM', { profile: chosen.name, recognised: recognised.name });
  }
  return chosen;
}

/** Some HSMs (AWS CloudHSM) have no data objects, and so no place for counters. */
export function probeDataObject(session: Session): void {
  const value = Buffer.from('holdfast probe');
  try {
    const object = session.create({
      [P11.CKA_CLASS]: P11.CKO_DATA,
      [P11.CKA_TOKEN]: false,
      [P11.CKA_PRIVATE]: true,
      [P11.CKA_VALUE]: value,
    });
    const same = equalBytes(session.read(object, P11.CKA_VALUE), value);
    session.destroy(object);
    if (!same) fail('token-unsuitable', 'the token changes the value of data objects');
  } catch (error) {
    // If the HSM is away or broken, the error says nothing about its features.
    if (!(error instanceof HsmError) || isGone(error)) throw error;
    fail('token-unsuitable', 'the token has no private data objects', answerOf(error), error);
  }
}

/**
 * Tries the profile's mechanisms and point forms with every sealing suite.
 * @throws `token-unsuitable` with the answer to the first suite if none works
 */
export function probeShares(session: Session, has: ReadonlySet<number>, profile: Profile): ShareSuite {
  const { shareExtra } = profile;
  let refusal: HoldfastError | undefined;
  for (const wrapping of wrappingOf(has, profile)) {
    for (const points of profile.points) {
      const refusals = SEALING_SUITES.map((suite) => refusalOf(session, { wrapping, points, sealings: [suite], shareExtra }));
      const [first, ...others] = SEALING_SUITES.filter((_, i) => refusals[i] === undefined);
      if (first !== undefined) return { wrapping, points, sealings: [first, ...others], shareExtra };
      [refusal] = refusals;
    }
  }
  return fail('token-unsuitable', 'no way of opening and using a sealed share works on this token', refusal?.evidence, refusal);
}

/** @returns the HSM's refusal; undefined if shares work with this suite */
function refusalOf(session: Session, suite: ShareSuite): HoldfastError | undefined {
  try {
    tryShares(session, suite);
    return undefined;
  } catch (error) {
    const refusal = asRefusal(error);
    if (!(refusal instanceof HoldfastError)) throw error;
    return refusal;
  }
}

/**
 * Seals a share on the host by the first of these suites, and opens and evaluates it in the token.
 * @throws if the HSM fails or returns a wrong result
 */
export function tryShares(session: Session, suite: ShareSuite): void {
  withTestShare(session, suite.sealings[0], (sealing, call) => {
    const result = evaluate(session, sealing, suite, call, TEST_ELEMENT);
    if (!equalBytes(result.subarray(0, 32), VECTOR.evaluated.subarray(1)))
      fail('token-unsuitable', 'ECDH1_DERIVE differs from RFC 9497', { points: suite.points });
    if (opens(session, sealing, suite, { ...call, context: new Uint8Array(CONTEXT_BYTES) }))
      fail('token-unsuitable', 'a share opens in another context');
  });
}
