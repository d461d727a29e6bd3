/**
 * The known weaknesses of each kind of HSM, by profile (src/hsm/pkcs11/profiles.ts). Every ceremony reports
 * them, and any other weakness stops it. Only the row of SoftHSM was tested. The others come from the
 * vendors' manuals.
 */
interface Weaknesses {
  /**
   * What somebody with the PIN can do although the token should refuse it. This is why several tokens share
   * the backup key.
   */
  readonly allowedMisuse: readonly string[];
  /** Attributes that the HSM does not have, without CKA_. */
  readonly missingAttributes: readonly string[];
}

/** Without CKA_DERIVE_TEMPLATE, ECDH1_DERIVE gives its caller a readable value. The OPRF needs that. */
const DERIVE = 'derive a readable value with the sealing key';

const KNOWN: Readonly<Record<string, Weaknesses>> = {
  softhsm2: { allowedMisuse: [DERIVE], missingAttributes: [] },
  'thales-luna': {
    allowedMisuse: [DERIVE],
    missingAttributes: ['ALLOWED_MECHANISMS', 'COPYABLE', 'DESTROYABLE'],
  },
  'entrust-nshield': { allowedMisuse: [DERIVE], missingAttributes: ['COPYABLE', 'DESTROYABLE'] },
};

/** An unknown HSM should have no weaknesses. If it has some, they become exceptions in the ceremony. */
export function knownWeaknesses(profile: unknown): Weaknesses {
  return KNOWN[String(profile)] ?? { allowedMisuse: [], missingAttributes: [] };
}
