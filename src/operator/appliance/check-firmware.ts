/**
 * Decides from a machine's TPM event log whether an appliance could boot and attest on it. It does no I/O.
 */

import {
  describeEvent,
  EVENT_TYPES,
  type EventLog,
  eventsIn,
  isFailedBootAttempt,
  type LoggedEvent,
  programOf,
  variableOf,
} from '#appliance/firmware';
import { AGENT_PCRS } from '#appliance/tpm';
import { BOOT_PCR } from '#protocol/attestation';
import type { Report } from '../report.ts';

const DRIVERS_PCR = 2;
const SECURE_BOOT_PCR = 7;
const DISK_FIRST = "Put the disk first in the firmware's boot order.";

const isProgram = ({ eventType }: LoggedEvent): boolean =>
  eventType === EVENT_TYPES.EV_EFI_BOOT_SERVICES_APPLICATION;
const isSeparator = ({ eventType }: LoggedEvent): boolean => eventType === EVENT_TYPES.EV_SEPARATOR;

/**
 * Returns the boot loader: the first program of the boot option that worked. An appliance's image would replace it.
 */
function loaderOf(log: EventLog): LoggedEvent | undefined {
  const events = eventsIn(log, BOOT_PCR);
  const begun = Math.max(events.findIndex(isSeparator), events.findLastIndex(isFailedBootAttempt));
  return events
    .slice(begun + 1)
    .find((event) => isProgram(event) && programOf(event).source !== 'the firmware');
}

export function checkFirmware(report: Report, log: EventLog): void {
  const loader = loaderOf(log);
  if (loader === undefined)
    return report.add(
      'error',
      'boot',
      'the firmware has measured no UEFI boot loader',
      'Boot in UEFI mode, and switch legacy boot (CSM) off. If that is so already, update the firmware.',
    );
  const firmware = { events: log.events.slice(0, log.events.indexOf(loader)) };
  checkSecureBoot(report, eventsIn(firmware, SECURE_BOOT_PCR));
  checkBootOrder(report, eventsIn(firmware, BOOT_PCR), loader);

  const drivers = eventsIn(firmware, DRIVERS_PCR).filter((event) => !isSeparator(event));
  report.add(
    'ok',
    'drivers',
    `${drivers.length} measured. A card that is added or updated counts as new firmware`,
  );
  if (eventsIn(firmware, 0).every(isSeparator))
    report.add('error', 'firmware', 'it does not measure itself into PCR 0', 'Update the firmware.');
  for (const event of AGENT_PCRS.flatMap((pcr) => eventsIn(firmware, pcr)))
    report.add(
      'error',
      'firmware',
      `it measures ${describeEvent(event)} into PCR ${event.pcrIndex}, which the image needs for itself`,
      'Switch that feature off, or take another machine.',
    );
}

function checkSecureBoot(report: Report, events: readonly LoggedEvent[]): void {
  const isOn = events
    .map(variableOf)
    .some((variable) => variable?.name === 'SecureBoot' && variable.value[0] === 1);
  if (isOn)
    report.add(
      'error',
      'Secure Boot',
      'it is on, and the image is not signed for it',
      "Switch it off in the firmware's setup.",
    );
  else report.add('ok', 'Secure Boot', 'off');
}

function checkBootOrder(report: Report, before: readonly LoggedEvent[], loader: LoggedEvent): void {
  if (before.some(isFailedBootAttempt))
    report.add('error', 'boot order', 'another boot option was tried first, and failed', DISK_FIRST);
  else if (programOf(loader).source === 'the network')
    report.add(
      'warning',
      'boot order',
      'this system came from the network, and an appliance boots from its disk',
      DISK_FIRST,
    );
  else report.add('ok', 'boot order', `it starts ${describeEvent(loader)} at its first try`);
  for (const program of before.filter(isProgram))
    report.add(
      'warning',
      'firmware',
      `it first runs ${describeEvent(program)} (${program.digest.toHex()})`,
      "Make sure that this is the vendor's own. It is enrolled with the firmware, and trusted as much.",
    );
}
