/**
 * Derives a host's firmware and image from its PCRs and event log, and predicts the PCRs of other combinations.
 * Pure.
 */
import {
  BOOT_EVENTS_MAX,
  BOOT_PCR,
  type Booted,
  extended,
  FIRMWARE_PCRS,
  type Firmware,
  IMAGE_PROGRAMS,
  isStandardBoot,
  readPcrs,
  SHA256_DIGEST_SIZE,
  type Statement,
} from '#protocol/attestation';
import { fail, type Id, idFromBytes, idToBytes } from '#protocol/base';
import * as v from '#protocol/schema';
import { tryVerify } from '#protocol/statements';
import { describeEvent } from './event-data.ts';
import { eventsIn, parseEventLog, replay } from './event-log.ts';

/** Readable descriptions of the firmware's boot events. They are used only to explain a mismatch. */
export const firmwareEvents = v.array(v.object({ digest: v.text(64), what: v.text(255) }));
export type FirmwareEvents = v.Output<typeof firmwareEvents>;

/** A combination of a firmware and an image that a host can boot. */
export interface BootTarget extends Booted {
  /** The digests that the image adds to PCR 4. Undefined for a host whose event log does not match that PCR. */
  readonly programs?: readonly Id[] | undefined;
}

export interface Boot extends BootTarget {
  readonly events: FirmwareEvents;
}

/**
 * Works out what was booted. Without an event log that matches PCR 4, it assumes the standard boot events. If the
 * firmware logged other events, the resulting measurement matches no real image.
 */
export function bootOf(pcrs: Buffer, eventLog?: Buffer): Boot {
  const log = eventLog && tryVerify(() => parseEventLog(eventLog));
  const [code = [], drivers = [], started = []] = [...FIRMWARE_PCRS, BOOT_PCR].map((pcr, i) => {
    const value = pcrs.subarray(i * SHA256_DIGEST_SIZE, (i + 1) * SHA256_DIGEST_SIZE);
    const events = log && replay(log, pcr).equals(value) ? eventsIn(log, pcr) : [];
    return events.map((event) => ({ digest: idFromBytes(event.digest), what: describeEvent(event) }));
  });
  const before = started.slice(0, -IMAGE_PROGRAMS);
  const events = [...code, ...drivers, ...before];
  if (started.length < IMAGE_PROGRAMS || before.length > BOOT_EVENTS_MAX)
    return { ...readPcrs(pcrs), events };
  const digests = started.map(({ digest }) => digest);
  return { ...readPcrs(pcrs, digests), programs: digests.slice(-IMAGE_PROGRAMS), events };
}

/**
 * The digests that extended PCR 4. Undefined for a standard boot, where a verifier needs none.
 * @throws `configuration`
 */
export function bootEventsOf({ firmware, programs }: BootTarget): Statement['bootEvents'] {
  if (isStandardBoot(firmware.boot)) return undefined;
  return [
    ...firmware.boot,
    ...(programs ?? fail('configuration', "this host's event log does not explain PCR 4")),
  ];
}

/** The values of the quoted PCRs. @throws `configuration` */
export function pcrsOf(target: BootTarget): Buffer {
  const { firmware, imagePcrs } = target;
  const events = bootEventsOf(target);
  const bootPcr = events ? idToBytes(extended(events)) : imagePcrs.subarray(0, SHA256_DIGEST_SIZE);
  return Buffer.concat([
    idToBytes(firmware.pcr0),
    idToBytes(firmware.pcr2),
    bootPcr,
    imagePcrs.subarray(SHA256_DIGEST_SIZE),
  ]);
}

const PARTS: Readonly<Record<keyof Firmware, string>> = {
  pcr0: 'its code (PCR 0)',
  pcr2: 'its drivers (PCR 2)',
  boot: 'what it starts before the image (PCR 4)',
};

export type DescribedFirmware = Pick<Boot, 'firmware' | 'events'>;

export function describeDifference(before: DescribedFirmware, now: DescribedFirmware): string {
  const parts = (Object.keys(PARTS) as (keyof Firmware)[]).filter(
    (part) => `${before.firmware[part]}` !== `${now.firmware[part]}`,
  );
  const onlyIn = ({ events }: DescribedFirmware, other: DescribedFirmware): string[] =>
    events
      .filter((event) => !other.events.some(({ digest }) => digest === event.digest))
      .map(({ what }) => what);
  const added = onlyIn(now, before);
  const removed = onlyIn(before, now);
  const changes = new Set([
    ...added.map((what) => `${removed.includes(what) ? 'changed' : 'new'}: ${what}`),
    ...removed.filter((what) => !added.includes(what)).map((what) => `gone: ${what}`),
  ]);
  return [`the firmware differs in ${parts.map((part) => PARTS[part]).join(' and ')}`, ...changes].join('; ');
}
