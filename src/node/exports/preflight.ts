/** The checks that a node makes at its start, for `holdfast doctor`. */

export { publicationPolicy } from '../core/fleet/bundle-check.ts';
export { configuredEntry } from '../core/fleet/entry-check.ts';
export { fetcherFor } from '../core/login/account-services.ts';
export type { FetchDocument } from '../core/login/fetch-trusting.ts';
export { issuerKeys } from '../core/login/issuer-keys.ts';
export { checkCode, checkCoreFiles, checkToken, namedFleet } from '../core/startup/preflight.ts';
export { SKEW_MAX_MS } from '../server/peers/clock-skew.ts';
export { checkAddresses, checkCertificate, checkServerFiles } from '../server/startup/preflight.ts';
