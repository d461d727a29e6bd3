/** Describes a change that waits in the log. */

import type { Change } from '#protocol/attestation';
import { firmwareId, programsIn } from '#protocol/attestation';
import type { Id } from '#protocol/base';

const describePrograms = (programs: readonly Id[]): string =>
  `programs that run before the image, and can change it: ${programs.join(', ') || 'none'}`;

/** Describes a change for the people who approve or audit it. */
export function describeChange(change: Change): string {
  if (change.kind === 'image') return `the image ${change.image}`;
  if (change.kind === 'restore') {
    const tokens = change.tokens.map(({ node, incarnation }) => `token ${incarnation} of the node ${node}`);
    return `the restore of the snapshot ${change.snapshot} (by ${tokens.join(', ')})`;
  }
  if (change.kind === 'extra-start')
    return `the extra start ${change.number} of the token ${change.sealingKey}`;
  if (change.kind === 'firmware') {
    const { sealingKey: token, firmware: digests } = change;
    return `the firmware ${firmwareId(digests)} for the token ${token} (PCR 0 ${digests.pcr0}; PCR 2 ${digests.pcr2}; ${describePrograms(programsIn(digests))})`;
  }
  if (change.kind === 'policy') {
    const { version, threshold, cosigners, releaseKey, vendorRoots, standby } = change.policy;
    return `the policy ${version} (${threshold} of the cosigners ${cosigners.join(', ')}; release key ${releaseKey}; TPM vendor roots ${vendorRoots.join(', ')}; standby witness ${standby ?? 'none'})`;
  }
  const {
    sealingKey,
    certifier,
    endorsement,
    firmware,
    storage,
    tokenClass,
    waysBack: residualAccess,
  } = change;
  const token = `${storage === 'hsm' ? 'in an HSM' : 'on the disk'}, class ${tokenClass}`;
  const replaces = change.replaces ? `, in place of its spare ${change.replaces}` : '';
  return `the spare ${sealingKey} of the token ${certifier}${replaces} (${token}; endorsement certificate ${endorsement}; firmware ${firmware}; ${describePrograms(change.firmwarePrograms ?? [])}; residual access: ${residualAccess.join(', ') || 'none'})`;
}
