/** Calls to an agent, and the enrolment of its host. */

export type { CustodyCall } from '../agent/custody-calls.ts';
export { operatorChallenge } from '../agent/listener.ts';
export type { TokenCall } from '../agent/token-calls.ts';
export {
  type AgentAccess,
  type AgentStatus,
  agentStatus,
  callAgent,
  fetchFirmware,
  fetchQuote,
  fetchStatus,
  isSwitchedOff,
} from '../operator-client/client.ts';
export {
  activate,
  type Enrolment,
  enrol,
  enrolment,
  entryHost,
  fetchEndorsement,
  requireApprovedPrograms,
  unapprovedPrograms,
} from '../operator-client/enrol.ts';
export { readVendorCertificates, type VendorCertificates } from '../operator-client/vendor-certificates.ts';
export type { Cause } from '../seal/problem.ts';
