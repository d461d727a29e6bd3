/** Making, inspecting and testing tokens, for ceremonies. */

export { parseCertificateRequest, requestCertificate } from '../provisioning/certificate-request.ts';
export { certifySpare, type SpareToken } from '../provisioning/certify-spare.ts';
export { checkHsm, type HsmReport } from '../provisioning/check/index.ts';
export { inspectTestNode } from '../provisioning/check/test-node.ts';
export { type Creation, openCreation, PAGES_DEFAULT } from '../provisioning/creation.ts';
export { drillSpare } from '../provisioning/drill.ts';
export type { Fact, Facts } from '../provisioning/facts.ts';
export { type Contents, type Finding, tryInspect } from '../provisioning/inspect.ts';
export type { Targets } from '../provisioning/misuse.ts';
export { type CeremonyToken, RemoteToken } from '../provisioning/remote-token.ts';
export { readSmartCard, writeSmartCard } from '../provisioning/smart-card.ts';
