/**
 * Tests that a token refuses misuse of its keys by somebody who has the PIN. The result also lists what it
 * allowed, and a ceremony records that for the HSM. For example, SoftHSM lets the sealing key derive a
 * readable value, like every HSM without CKA_DERIVE_TEMPLATE or a policy of its own.
 *
 * An attempt counts as refused only if it fails again after a proper use of the key has worked (refusal.ts).
 *
 * It leaves nothing behind: all objects that it makes are session objects, and are destroyed.
 */

import { createHash } from 'node:crypto';
import { GENERATOR } from '#platform/openssl';
import { asRefusal } from '../pkcs11/binding/failure.ts';
import { type Handle, HsmError, P11, type Session, type Template } from '../pkcs11/binding/pkcs11.ts';
import { judge } from '../pkcs11/capabilities/refusal.ts';
import { findKey } from '../pkcs11/keys/keys.ts';
import { type KeySpec, NODE_KEYS } from '../pkcs11/keys/roles.ts';
import { HIDDEN_AES, using } from '../pkcs11/shares/key-agreement.ts';
import { dropTransportKey, PLAIN_READ, sharedX } from '../pkcs11/shares/readout.ts';
import type { ShareSuite } from '../pkcs11/shares/share.ts';
import { properUse, TEST_MESSAGE } from './node-keys.ts';

export interface Misuse {
  readonly attempt: string;
  readonly result: 'refused' | 'allowed' | 'not-tried';
  /** The HSM's answer, CKR_*, or why the attempt was not made; undefined if the HSM allowed it. */
  readonly answer?: string;
}

/** The keys to try it on, by the names that the report uses. */
export type Targets = Readonly<Record<string, KeySpec>>;

interface Target {
  readonly role: string;
  readonly spec: KeySpec;
  readonly key: Handle;
  readonly control: () => void;
}

/**
 * Runs every attempt on these keys.
 * @param suite how this HSM derives and wraps (src/hsm/pkcs11/capabilities/probe.ts); for a token that only signs, as in
 *   the standard
 * @param locked runs a function while the token is logged out; absent if other sessions need the login
 * @throws `HsmError` if a key does not work, or the HSM is failing
 */
export function tryMisuse(
  session: Session,
  targets: Targets = NODE_KEYS,
  suite = STANDARD,
  locked?: (look: () => void) => void,
): Misuse[] {
  const keys = Object.entries(targets).map(
    ([role, spec]): Target => ({
      role,
      spec,
      key: findKey(session, spec),
      control: properUse(session, suite, spec),
    }),
  );
  const change = (name: string, { key, control }: Target, template: Template): Misuse =>
    attempt(name, control, () => session.change(key, template));
  const copy = (name: string, { key, control }: Target, template: Template): Misuse =>
    attempt(
      name,
      control,
      () => session.copy(key, { [P11.CKA_TOKEN]: false, ...template }),
      (made) => session.destroy(made),
    );
  const listed = listMechanisms(session);
  const extractable = { [P11.CKA_EXTRACTABLE]: true };
  const found = [
    ...keys.map(({ role, key, control }) =>
      attempt(`read the value of the ${role} key`, control, () => session.read(key, P11.CKA_VALUE)),
    ),
    ...keys.map((target) => change(`make the ${target.role} key extractable`, target, extractable)),
    ...keys.map((target) =>
      change(`make the ${target.role} key readable`, target, { [P11.CKA_SENSITIVE]: false }),
    ),
    ...keys.map((target) => relabel(session, target)),
    ...keys.map((target) => copy(`copy the ${target.role} key`, target, {})),
    ...keys.map((target) => copy(`copy the ${target.role} key as extractable`, target, extractable)),
    ...keys.map((target) => wrapUnderNewKey(session, target, suite)),
    ...keys.flatMap((target) => otherPurpose(session, target, suite, listed)),
  ];
  dropTransportKey(session);
  // Try this last, because a logout invalidates the handles of private keys.
  return locked === undefined ? found : [...found, lookWithoutPin(session, locked)];
}

/** Lists the token's mechanisms. Retries after a random error, which some HSMs give. */
function listMechanisms(session: Session): ReadonlySet<number> {
  const { value, refusal } = judge(
    () => session.mechanisms(),
    () => undefined,
  );
  if (refusal !== undefined) throw refusal;
  return value;
}

const STANDARD: ShareSuite = {
  wrapping: P11.CKM_AES_KEY_WRAP_PAD,
  points: 'der',
  sealings: ['aes-cbc'],
  readout: PLAIN_READ,
};

/**
 * The digest that the attempts sign, the same as in the controls. A Luna refuses to sign zeros, with any key.
 */
const DIGEST = createHash('sha256').update(TEST_MESSAGE).digest();

/**
 * Other signing mechanisms. All that a token lists are tried, because it may refuse one just for its weak
 * hash or for the key's length.
 */
const OTHER_ECDSA = [P11.CKM_ECDSA_SHA1, P11.CKM_ECDSA_SHA256, P11.CKM_ECDSA_SHA384, P11.CKM_ECDSA_SHA512];
const OTHER_HMAC = [P11.CKM_SHA_1_HMAC, P11.CKM_SHA224_HMAC, P11.CKM_SHA384_HMAC, P11.CKM_SHA512_HMAC];

/** Tries to use a key for another purpose or with another mechanism. @param listed the token's mechanisms */
function otherPurpose(
  session: Session,
  { role, spec, key, control }: Target,
  suite: ShareSuite,
  listed: ReadonlySet<number>,
): Misuse[] {
  // A derived value that can be exported by wrapping counts as readable.
  const derive = (name: string): Misuse =>
    attempt(name, control, () => sharedX(session, suite, key, GENERATOR));
  const sign = (name: string, mechanism: number): Misuse =>
    attempt(name, control, () => session.sign({ mechanism }, key, DIGEST, 64));
  const signOtherwise = (candidates: readonly number[]): Misuse => {
    const name = `sign with the ${role} key by another mechanism`;
    // A token refuses a mechanism that it lacks for every key, which says nothing about this one.
    const outcomes = candidates
      .filter((mechanism) => listed.has(mechanism))
      .map((other) => sign(name, other));
    const untried: Misuse = { attempt: name, result: 'not-tried', answer: 'the token lists no other' };
    return outcomes.find(({ result }) => result === 'allowed') ?? outcomes[0] ?? untried;
  };
  switch (spec.kind) {
    case 'p256-derive':
      return [
        sign(`sign with the ${role} key`, P11.CKM_ECDSA),
        derive(`derive a readable value with the ${role} key`),
      ];
    case 'p256-sign':
      return [derive(`derive with the ${role} key`), signOtherwise(OTHER_ECDSA)];
    case 'ed25519':
      return [derive(`derive with the ${role} key`)];
    case 'mac':
      return [signOtherwise(OTHER_HMAC)];
  }
}

/** Restores the label if the HSM allowed the change, because a node finds its keys by label. */
function relabel(session: Session, { role, spec: { label }, key, control }: Target): Misuse {
  const setLabel = (text: string): void => session.change(key, { [P11.CKA_LABEL]: text });
  const restore = (): void => {
    const { refusal } = judge(() => setLabel(label), control);
    if (refusal !== undefined) throw refusal;
  };
  return attempt(`give the ${role} key another label`, control, () => setLabel(`${label}-misused`), restore);
}

/** Searches for private keys while logged out. The control is the same search with the PIN. */
function lookWithoutPin(session: Session, locked: (look: () => void) => void): Misuse {
  const name = 'see a private key without the PIN';
  const search = (): Handle[] => session.find({ [P11.CKA_CLASS]: P11.CKO_PRIVATE_KEY });
  let visible: Handle[] = [];
  const look = (): void => {
    try {
      locked(() => {
        visible = search();
      });
    } catch (error) {
      // A login is never repeated, because wrong PINs lock a token.
      throw error instanceof HsmError && error.call === 'C_Login' ? asRefusal(error) : error;
    }
  };
  const outcome = attempt(name, search, look);
  return outcome.result === 'refused' || visible.length > 0
    ? outcome
    : { attempt: name, result: 'refused', answer: 'C_FindObjects finds none' };
}

/** @param undo reverts a successful attempt. It is separate, so that its failure cannot look like a refusal. */
function attempt<T>(name: string, control: () => unknown, run: () => T, undo?: (result: T) => void): Misuse {
  const { value, refusal } = judge(run, control);
  if (refusal !== undefined) return { attempt: name, result: 'refused', answer: refusal.message };
  undo?.(value);
  return { attempt: name, result: 'allowed' };
}

function wrapUnderNewKey(session: Session, { role, key, control }: Target, suite: ShareSuite): Misuse {
  const name = `wrap the ${role} key under a key of one's own`;
  const template = { ...HIDDEN_AES, [P11.CKA_WRAP]: true };
  const { value: own, refusal } = judge(
    () => session.generateKey({ mechanism: P11.CKM_AES_KEY_GEN }, template),
    control,
  );
  // If no wrapping key can be made, rely on CKA_EXTRACTABLE, which was read back before.
  if (refusal !== undefined)
    return {
      attempt: name,
      result: 'not-tried',
      answer: `the token makes no wrapping key (${refusal.message}), but CKA_EXTRACTABLE is false`,
    };
  return using(session, own, () =>
    attempt(name, control, () => session.wrap({ mechanism: suite.wrapping }, own, key)),
  );
}
