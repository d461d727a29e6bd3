/** Implements `holdfast appliance check`: tests whether a machine is suitable as an appliance. It changes nothing. */
import { existsSync } from 'node:fs';
import { totalmem } from 'node:os';
import { join } from 'node:path';
import {
  EVENT_LOG_BYTES_MAX,
  EVENT_LOG_FILE,
  type EventLog,
  parseEventLog,
  replay,
} from '#appliance/firmware';
import { readVendorCertificates } from '#appliance/operator-client';
import {
  certificatesInDer,
  isEndorsed,
  parseCertificate,
  readEndorsement,
  runTool,
  type Tpm2,
} from '#appliance/tpm';
import { readBytes, readText } from '#platform/system';
import { BOOT_PCR, FIRMWARE_PCRS } from '#protocol/attestation';
import { fromBase64url } from '#protocol/base';
import { tryVerify } from '#protocol/statements';
import { describe, Report } from '../report.ts';
import { checkFirmware } from './check-firmware.ts';

/** The memory that Linux reports on a machine with 2 GiB. */
const MEMORY_BYTES_MIN = 1.75 * 2 ** 30;
const TPM_FOLDER = '/sys/class/tpm/tpm0';

export interface CheckedMachine {
  /** The folder that contains `/sys`. */
  readonly root: string;
  readonly tpm2: Tpm2;
  /** The TPM vendors' certificates, as in `appliance.vendors`. */
  readonly vendors?: string | undefined;
}

export const THIS_MACHINE: CheckedMachine = {
  root: '/',
  tpm2: (args) => runTool('tpm2', args, { env: { ...process.env, TPM2TOOLS_TCTI: 'device:/dev/tpmrm0' } }),
};

async function checkLog(report: Report, file: string): Promise<EventLog | undefined> {
  const log = await report.check('event log', () =>
    parseEventLog(readBytes(file, { bytesMax: EVENT_LOG_BYTES_MAX })),
  );
  if (log !== undefined) checkFirmware(report, log);
  return log;
}

/** Checks the event log of another machine. */
export async function checkEventLog(file: string): Promise<Report> {
  const report = new Report();
  if (await checkLog(report, file))
    report.add(
      'warning',
      'TPM',
      'a log does not show its passwords or its certificate',
      'Run this on the machine too.',
    );
  return report;
}

export async function checkMachine(machine: CheckedMachine): Promise<Report> {
  const report = new Report();
  const at = (...path: readonly string[]): string => join(machine.root, ...path);
  if (process.arch !== 'x64')
    report.add('error', 'processor', `it is ${process.arch}, and images are for x86-64`);
  if (totalmem() < MEMORY_BYTES_MIN) report.add('error', 'memory', 'an appliance needs 2 GiB');
  if (!existsSync(at(TPM_FOLDER))) {
    const next = "Switch it on in the firmware's setup. For another machine, pass --event-log FILE.";
    report.add('error', 'TPM', 'this system has none', next);
    return report;
  }
  const log = await checkLog(report, at(EVENT_LOG_FILE));
  if (log === undefined) return report;
  for (const pcr of [...FIRMWARE_PCRS, BOOT_PCR]) {
    const file = at(TPM_FOLDER, 'pcr-sha256', `${pcr}`);
    if (!existsSync(file))
      report.add('warning', 'event log', 'it was not compared with the PCRs, which needs Linux 5.12');
    else if (readText(file).trim().toLowerCase() !== replay(log, pcr).toHex())
      // Report a mismatch as an error only for the boot PCR. The other two PCRs are pinned by value, and their
      // events serve only to explain a change.
      report.add(
        pcr === BOOT_PCR ? 'error' : 'warning',
        'event log',
        `it does not explain PCR ${pcr}`,
        'Update the firmware.',
      );
  }
  await checkTpm(report, machine);
  return report;
}

async function checkTpm(report: Report, { tpm2, vendors }: CheckedMachine): Promise<void> {
  const properties = await tpm2(['getcap', 'properties-variable']).then(String, (error) =>
    report.add('error', 'TPM', describe(error), 'Install tpm2-tools, and run this as root.'),
  );
  if (!properties) return;
  if (/(owner|endorsement)AuthSet: +1|[se]hEnable: +0/.test(properties))
    report.add(
      'error',
      'TPM',
      'its owner or endorsement hierarchy has a password, or is off',
      "Enable both in the firmware's setup, and clear the TPM there. That ends all keys which it holds.",
    );
  await report.check('certificate', async () => {
    const { certificate, intermediates = '', unreadable = [] } = await readEndorsement(tpm2);
    for (const index of unreadable)
      report.add('warning', 'certificate', `the TPM's index ${index} cannot be read`);
    for (const [i, der] of certificatesInDer(fromBase64url(intermediates)).entries())
      if (!tryVerify(() => parseCertificate(der)))
        report.add('warning', 'certificate', `intermediate ${i + 1} in the TPM is damaged`);
    if (certificate === '')
      return report.add(
        'warning',
        'certificate',
        'the TPM holds none for its endorsement key',
        'Get it from the vendor, and name the file in "endorsement" of the site.',
      );
    const issuer = parseCertificate(fromBase64url(certificate)).issuer.replaceAll('\n', ', ');
    const authorities = vendors === undefined ? undefined : readVendorCertificates(vendors, '--vendors');
    for (const problem of authorities?.unreadable ?? []) report.add('warning', 'vendors', problem);
    if (authorities === undefined || isEndorsed(certificate, authorities.pem, { intermediates }))
      report.add('ok', 'certificate', `issued by ${issuer}`);
    else
      report.add(
        'error',
        'certificate',
        `no root in ${vendors} certifies this TPM`,
        `Add the chain of ${issuer}.`,
      );
  });
}
