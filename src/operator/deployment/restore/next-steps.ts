/** Provides the instructions for the manual steps of a restore, which `deploy restore` and `doctor` both print. */
import { existsSync } from 'node:fs';
import type { Deployment } from '../deployment.ts';
import { fileOption } from '../file/read.ts';
import { HOSTS, RESTORE_FILE } from '../layout.ts';

export const SEND_TO_WITNESS = `Send ${RESTORE_FILE} to the witness for "holdfast witness approve".`;
export const endReadmissionStep = (deployment: Deployment): string =>
  `End the readmission: holdfast deploy readmit --end${fileOption(deployment)}`;

export function installStep({ at, runtime, tls, sites }: Deployment, name: string): string {
  const folder = `${HOSTS}/${name}`;
  const hasCustodians = sites.some((site) => site.name === name && site.custody === 'cards');
  const unlock = hasCustodians ? ' Its custodians then unlock it.' : '';
  const apply = `Run "holdfast deploy apply ${name} --force".${unlock}`;
  const install = {
    systemd: apply,
    compose: apply,
    kubernetes: `Run "kubectl apply -k ${folder}".${unlock}`,
    appliance: `Run "holdfast appliance install ${name} --key KEY".${unlock}`,
  }[runtime];
  return tls.acme !== undefined || existsSync(at(`${folder}/tls.pem`))
    ? install
    : `Have ${folder}/tls.csr certified, and put the chain beside it as tls.pem. ${install}`;
}

export const spareStep = (name: string): string =>
  `Name a blank token or host as the "spare" of ${name}, and run: holdfast deploy spare ${name}`;
