/** Reading a TPM through its tools, and checking that it is genuine. */

export { runTool } from '../run-tool.ts';
export { readEndorsement } from '../tpm/certificates.ts';
export {
  certificatesInDer,
  hasVendorRoot,
  isEndorsed,
  parseCertificate,
  rootsOf,
} from '../tpm/endorsement.ts';
export type { Tpm2 } from '../tpm/tools.ts';
export { AGENT_PCRS } from '../tpm/tpm.ts';
