/**
 * Exports a witness's configuration, the files that it exchanges with an operator, and the cosigners' reports on
 * it.
 */

export { isSafeUrl } from '../witness/admission/url-guard.ts';
export { type ConfigFile, configSchema } from '../witness/config.ts';
export { makeKeyFile } from '../witness/keys/tls.ts';
export { ownLogPaths, restoreOwnLog, setUpOwnLog, signAsOwnLog } from '../witness/own-log.ts';
export {
  makeRequest,
  type Offer,
  readOffer,
  readRequest,
  readTakeover,
  requestDigest,
  rootKey,
  type Takeover,
} from '../witness/partner-files.ts';
export { newestOf, readRoots } from '../witness/root-files.ts';
export { serviceFiles } from '../witness/service.ts';
export { checkpointsOf } from '../witness/standby/import-log.ts';
export { askCosigners, statementsIn, summariseReports } from '../witness/standby/reports.ts';
