/** Tests what an HSM can do with keys: derive, open shares, and accept the attributes that restrict a key. */

import { SEALING_SUITES, type SealingSuite } from '#protocol/fleet';
import { probeObjectFormat } from '../../counters/object-format.ts';
import { constantName } from '../../pkcs11/binding/constants.ts';
import type { Session } from '../../pkcs11/binding/pkcs11.ts';
import { probeShares, probeSigning, requireMechanisms, tryOpening } from '../../pkcs11/capabilities/probe.ts';
import { listsEd25519 } from '../../pkcs11/keys/ed25519.ts';
import { probeMacKey } from '../../pkcs11/keys/mac-key.ts';
import { NODE_KEYS } from '../../pkcs11/keys/roles.ts';
import type { Profile } from '../../pkcs11/profiles.ts';
import { probeCopies } from '../../pkcs11/shares/copy.ts';
import type { Readout } from '../../pkcs11/shares/readout.ts';
import type { ShareSuite } from '../../pkcs11/shares/share.ts';
import { refusedAttributes } from '../new-key.ts';
import { type Check, type CheckResult, COPIES_CHECK, describeRefusal, runCheck } from './result.ts';

interface Capabilities {
  readonly trials: Check[];
  /** Absent if no share opens. */
  readonly suite?: ShareSuite;
  /** Whether the token has private data objects. */
  readonly hasData: boolean;
}

/** Tries what a node's start tries, and the attributes of its keys. */
export function checkCapabilities(
  session: Session,
  mechanisms: ReadonlySet<number>,
  profile: Profile,
): Capabilities {
  let hasData = false;
  let suite: ShareSuite | undefined;
  const checks = [
    runCheck('mechanisms', true, () => {
      requireMechanisms(mechanisms, profile);
      return { works: true, found: 'all that a node needs' };
    }),
    runCheck('signature', true, () => {
      probeSigning(session);
      return { works: true, found: 'ECDSA on P-256 verifies' };
    }),
    runCheck('keyed tag', true, () => {
      const { mechanism, keyType } = probeMacKey(session);
      return {
        works: true,
        found: `HMAC-SHA256 with ${constantName('CKK_', keyType)} from ${constantName('CKM_', mechanism)}`,
      };
    }),
    runCheck('sealed share', true, () => {
      suite = probeShares(session, mechanisms, profile);
      const wrapping = `0x${suite.wrapping.toString(16)}`;
      return {
        works: true,
        found: `opened and used inside as RFC 9497 says: AES-KWP is ${wrapping}, points are ${suite.points}`,
      };
    }),
    runCheck('readable derived value', false, () => describeReadout(suite?.readout)),
    ...SEALING_SUITES.map((name) =>
      runCheck(`sealing suite ${name}`, false, () => checkSuite(session, name, suite)),
    ),
    runCheck(COPIES_CHECK, false, () => checkCopies(session, suite)),
    runCheck('place for counters', true, () => {
      // Yubico's module hangs for good after it has refused a private data object.
      if (suite === undefined) return { works: undefined, found: 'not tried, because no share opens' };
      hasData = probeObjectFormat(session).name === 'data';
      const found = hasData
        ? 'private data objects'
        : 'no private data objects: the counters are on disk, and their root in the id of a key';
      return { works: true, found };
    }),
    runCheck('confined keys', false, () => checkAttributes(session)),
    runCheck('Ed25519', false, () => describeEd25519(mechanisms)),
  ];
  return { trials: checks, hasData, ...(suite && { suite }) };
}

/**
 * @param suite the combination that works; undefined if none does, in which case every suite was tried
 * already
 */
function checkSuite(session: Session, name: SealingSuite, suite: ShareSuite | undefined): CheckResult {
  if (suite === undefined) return { works: undefined, found: 'not tried alone, because no share opens' };
  tryOpening(session, { ...suite, sealings: [name] });
  return { works: true, found: 'a share that is sealed by it opens' };
}

function checkCopies(session: Session, suite: ShareSuite | undefined): CheckResult {
  if (suite === undefined) return { works: undefined, found: 'not tried, because no share opens' };
  probeCopies(session, suite);
  return { works: true, found: 'it copies a share for a spare, and opens such a copy' };
}

function describeEd25519(mechanisms: ReadonlySet<number>): CheckResult {
  const users = "the release key and a log's keys need it, and nodes do not";
  return listsEd25519(mechanisms)
    ? { works: true, found: `it is listed: ${users}` }
    : { works: false, found: `${users}: keep those keys in another token` };
}

function describeReadout(readout: Readout | undefined): CheckResult {
  if (readout === undefined)
    return { works: undefined, found: 'not tried alone, because no share is evaluated' };
  if (readout.by === 'read') return { works: true, found: 'ECDH gives the plain x coordinate' };
  return {
    works: false,
    found: `so a node wraps the result of ECDH out, by ${constantName('CKM_', readout.mechanism)}`,
  };
}

/** Tests the attributes that restrict a key, one by one and for each kind of key. */
function checkAttributes(session: Session): CheckResult {
  const refused = new Map<string, string>();
  for (const kind of new Set(Object.values(NODE_KEYS).map((spec) => spec.kind)))
    for (const { name, refusal } of refusedAttributes(session, kind))
      refused.set(`CKA_${name}`, describeRefusal(refusal));
  if (refused.size === 0)
    return { works: true, found: 'keys take every attribute that confines them to their purpose' };
  const descriptions = [...refused].map(([name, refusal]) => `${name} (${refusal})`);
  return { works: false, found: `keys are made without ${descriptions.join(', ')}` };
}
