/** The CLI commands of auditors and witnesses. */
import type { Commands } from '#platform/output';
import type { VerifyTranscript } from '../auditor/evidence.ts';

export const auditCommands = (loadVerifier: () => Promise<VerifyTranscript>): Commands => ({
  verify: {
    about: "verify a fleet's public keys",
    load: async () => (await import('../cli/verify.ts')).verifyCommand(await loadVerifier()),
  },
  log: {
    about: 'audit a transparency log of fleets',
    load: async () => (await import('../cli/log.ts')).logCommands(),
  },
});

export const witnessCommands: Commands = {
  witness: {
    about: 'keep a log of fleets, and cosign others',
    load: async () => (await import('../cli/witness.ts')).witnessCommands(),
  },
};
