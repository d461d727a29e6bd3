/** What the operator's tools share with the agent of an appliance. */
export { CURRENT_KERNEL } from '../appliance/boot-slots.ts';
export { passGate, type WaitProof } from '../appliance/custody/gate.ts';
export { spareChangeOf } from '../appliance/custody/spare.ts';
export type { Slot } from '../appliance/custody/state.ts';
export type { Takeover } from '../appliance/custody/succession.ts';
export { adoptedPolicy, type Binding, digestOf, fleetOf, requireUsable } from '../appliance/custody/terms.ts';
export type { CustodyCall } from '../appliance/custody-calls.ts';
export {
  attestationKeyOf,
  type Endorsement,
  endorsementSchema,
  hasVendorRoot,
  isEndorsed,
  makeCredential,
  parseCertificate,
  rootsOf,
} from '../appliance/endorsement.ts';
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
export {
  APPLIANCE_FILE,
  type ApplianceFile,
  parseSettings,
  type Settings,
  withoutHosts,
} from '../appliance/settings.ts';
export type { TokenCall } from '../appliance/token-calls.ts';
export { runTool } from '../appliance/tool.ts';
