/** What the operator's tools share with the agent of an appliance. */
export { CURRENT_KERNEL } from '../appliance/boot-slots.ts';
export { type Approval, passGate, type WaitProof } from '../appliance/custody/gate.ts';
export { adoptedPolicy, type Binding, digestOf, requireUsable } from '../appliance/custody/sealed-policy.ts';
export { spareChangeOf } from '../appliance/custody/spare.ts';
export type { Slot } from '../appliance/custody/state.ts';
export type { Takeover } from '../appliance/custody/succession.ts';
export type { CustodyCall } from '../appliance/custody-calls.ts';
export {
  attestationKeyOf,
  certificatesInDer,
  type Endorsement,
  endorsementSchema,
  hasVendorRoot,
  isEndorsed,
  makeCredential,
  parseCertificate,
  rootsOf,
} from '../appliance/endorsement.ts';
export { describeDifference, firmwareEvents } from '../appliance/firmware/boot.ts';
export {
  describeEvent,
  isFailedBootAttempt,
  programOf,
  variableOf,
} from '../appliance/firmware/event-data.ts';
export {
  EVENT_LOG_BYTES_MAX,
  EVENT_LOG_FILE,
  EVENT_TYPES,
  type EventLog,
  eventsIn,
  type LoggedEvent,
  parseEventLog,
  replay,
} from '../appliance/firmware/event-log.ts';
export {
  IMAGE_FILE,
  type Image,
  moduleSchema,
  PORTS,
  platformOf,
  signedImage,
  TOKEN_CONFIG,
  TOKEN_FOLDER,
  USERS,
} from '../appliance/image.ts';
export { operatorChallenge } from '../appliance/listener.ts';
export { imagePcrsOf, measurementOf, SECTIONS } from '../appliance/measure.ts';
export type { Cause } from '../appliance/seal/problem.ts';
export {
  APPLIANCE_FILE,
  type ApplianceFile,
  parseSettings,
  type Settings,
  withoutHosts,
} from '../appliance/settings.ts';
export type { TokenCall } from '../appliance/token-calls.ts';
export { runTool } from '../appliance/tool.ts';
export { AGENT_PCRS } from '../appliance/tpm.ts';
export { readEndorsement } from '../appliance/tpm-certificates.ts';
export type { Tpm2 } from '../appliance/tpm-tools.ts';
