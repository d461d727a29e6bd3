/** Tests what an HSM can do with keys: derive, open shares, and accept the attributes that restrict a key. */
import { SEALING_SUITES, type SealingSuite } from '../../../protocol/fleet/fleet.ts';
import { GENERATOR } from '../../openssl/curve.ts';
import { refusedAttributes } from '../new-key.ts';
import { P11, type Session, type Template } from '../pkcs11.ts';
import { probeDataObject, probeShares, requireMechanisms, tryShares } from '../probe.ts';
import type { Profile } from '../profiles.ts';
import { NODE_KEYS } from '../roles.ts';
import { AGREED, agreement, READABLE, type ShareSuite } from '../share.ts';
import { withTestShare } from '../test-share.ts';
import { attempt, type Result, refusalIn, type Trial } from './trial.ts';

/** Tries everything, with session objects only. @returns the suite too, if shares open */
export function tryAbilities(session: Session, has: ReadonlySet<number>, profile: Profile): { trials: Trial[]; suite?: ShareSuite } {
  let suite: ShareSuite | undefined;
  const trials = [
    attempt('mechanisms', true, () => {
      requireMechanisms(has, profile);
      return { works: true, found: 'all that a node needs' };
    }),
    attempt('usable derived value', true, () => tryDerive(session, profile, AGREED, 'ECDH gives a key that stays inside')),
    attempt('readable derived value', true, () => tryDerive(session, profile, READABLE, 'ECDH gives the plain x coordinate')),
    attempt('sealed share', true, () => {
      suite = probeShares(session, has, profile);
      const wrapping = `0x${suite.wrapping.toString(16)}`;
      return { works: true, found: `opened and used inside as RFC 9497 says: AES-KWP is ${wrapping}, points are ${suite.points}` };
    }),
    ...SEALING_SUITES.map((name) => attempt(`sealing suite ${name}`, false, () => trySuite(session, name, suite))),
    attempt('private data object', true, () => {
      probeDataObject(session);
      return { works: true, found: 'keeps its value' };
    }),
    attempt('confined keys', false, () => tryAttributes(session)),
  ];
  return { trials, ...(suite && { suite }) };
}

/** @param suite the combination that works; undefined if none does, in which case every suite was tried already */
function trySuite(session: Session, name: SealingSuite, suite: ShareSuite | undefined): Result {
  if (suite === undefined) return { works: undefined, found: 'not tried alone, because no share opens' };
  tryShares(session, { ...suite, sealings: [name] });
  return { works: true, found: 'a share that is sealed by it opens' };
}

/** Runs ECDH with a new key, in the first point form that the HSM takes. */
function tryDerive(session: Session, { points }: Profile, template: Template, found: string): Result {
  return withTestShare(session, 'aes-cbc', (key) => {
    const refusals = points.map((form) => {
      try {
        const derived = session.derive(agreement({ points: form }, GENERATOR), key, template);
        try {
          if (template === READABLE) session.read(derived, P11.CKA_VALUE);
        } finally {
          session.destroy(derived);
        }
        return undefined;
      } catch (error) {
        return `${refusalIn(error)} to ${form} points`;
      }
    });
    return refusals.includes(undefined) ? { works: true, found } : { works: false, found: refusals.join(', ') };
  });
}

/** Tests the attributes that restrict a key, one by one and for each kind of key. */
function tryAttributes(session: Session): Result {
  const refused = new Map<string, string>();
  for (const kind of new Set(Object.values(NODE_KEYS).map((spec) => spec.kind)))
    for (const { name, refusal } of refusedAttributes(session, kind)) refused.set(`CKA_${name}`, refusalIn(refusal));
  if (refused.size === 0) return { works: true, found: 'keys take every attribute that confines them to their purpose' };
  const descriptions = [...refused].map(([name, refusal]) => `${name} (${refusal})`);
  return { works: false, found: `keys are made without ${descriptions.join(', ')}` };
}
