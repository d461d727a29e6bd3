/** What the operator's tools share with the agent of an appliance. */
export { CURRENT_KERNEL } from '../appliance/boot-slots.ts';
export {
  IMAGE_FILE,
  type Image,
  moduleSchema,
  PORTS,
  platformOf,
  signedImage,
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
export { runTool } from '../appliance/tool.ts';
export { attestationKeyName } from '../appliance/tpm.ts';
