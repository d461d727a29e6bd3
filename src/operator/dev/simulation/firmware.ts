/** The firmware of a simulated host: what it measures, and its event log (TCG PC Client Platform Firmware Profile). */
import { createHash } from 'node:crypto';
import { eventsOf } from '#appliance/agent';
import type { LoggedEvent } from '#appliance/firmware';
import { IMAGE_PCRS } from '#protocol/attestation';
import { fail } from '#protocol/base';

const EVENT = { noAction: 3, separator: 4, application: 0x80000003, action: 0x80000007 };
const SHA1 = 0x4;
const SHA256 = 0xb;
const DIGEST_BYTES = new Map([
  [SHA1, 20],
  [SHA256, 32],
  [0xc, 48],
]);

/** Encodes an unsigned number as little-endian bytes. */
export const le = (bytes: number, value: number): Buffer =>
  Buffer.from(value.toString(16).padStart(2 * bytes, '0'), 'hex').reverse();
const all = (...parts: readonly Uint8Array[]): Buffer => Buffer.concat(parts);

/** Encodes a node of a device path (UEFI, chapter 10). */
export const pathNode = (type: number, subtype: number, data: Buffer): Buffer =>
  all(Buffer.of(type, subtype), le(2, 4 + data.length), data);
export const DISK_PATH = pathNode(4, 1, Buffer.alloc(38));
export const filePath = (name: string): Buffer => pathNode(4, 4, Buffer.from(`${name}\0`, 'utf16le'));

export function event(pcrIndex: number, eventType: number, data: Buffer): LoggedEvent {
  return { pcrIndex, eventType, digest: createHash('sha256').update(data).digest(), event: data };
}

/** Encodes a UEFI_IMAGE_LOAD_EVENT. */
export function imageLoad(...nodes: readonly Buffer[]): Buffer {
  const path = all(...nodes, pathNode(0x7f, 0xff, Buffer.of()));
  return all(Buffer.alloc(24), le(8, path.length), path);
}

export const program = (...path: readonly Buffer[]): LoggedEvent =>
  event(4, EVENT.application, imageLoad(...path));
export const SEPARATOR = event(4, EVENT.separator, Buffer.alloc(4));
export const CALLING = event(4, EVENT.action, Buffer.from('Calling EFI Application from Boot Option'));
export const LOADER = program(DISK_PATH, filePath('\\EFI\\BOOT\\BOOTX64.EFI'));
/** The events that the TCG profile requires a firmware to measure before the image. */
export const PLAIN_FIRMWARE: readonly LoggedEvent[] = [CALLING, SEPARATOR];

/** The events that the firmware and the EFI stub measure when they start this kernel. */
export function imageEvents(kernel: Buffer): LoggedEvent[] {
  const [started = [], ...others] = eventsOf(kernel);
  // Keep only the last two digests of PCR 4. The earlier ones are the firmware's own.
  const digests = [started.slice(-2), ...others];
  return IMAGE_PCRS.flatMap(
    (pcrIndex, i) => digests[i]?.map((digest) => ({ ...LOADER, pcrIndex, digest })) ?? [],
  );
}

/** The arguments of `tpm2` that measure these events. */
export const extendCommand = (events: readonly LoggedEvent[]): string[] => [
  'pcrextend',
  ...events.map(({ pcrIndex, digest }) => `${pcrIndex}:sha256=${digest.toHex()}`),
];

/** Encodes these events as a TPM event log. Only the SHA-256 digests in it are real. */
export function writeLog(
  events: readonly LoggedEvent[],
  { algorithms = [SHA1, SHA256], locality = 0 } = {},
): Buffer {
  const bytesOf = (id: number): number => DIGEST_BYTES.get(id) ?? fail('alarm', 'an unknown algorithm');
  const sizes = algorithms.map((id) => all(le(2, id), le(2, bytesOf(id))));
  const version = all(le(4, 0), Buffer.of(0, 2, 0, 2));
  const specId = all(Buffer.from('Spec ID Event03\0'), version, le(4, sizes.length), ...sizes, le(1, 0));
  const startup = event(0, EVENT.noAction, all(Buffer.from('StartupLocality\0'), Buffer.of(locality)));
  const records = [...(locality > 0 ? [startup] : []), ...events].map((logged) => {
    const digests = algorithms.map((id) =>
      all(le(2, id), id === SHA256 ? logged.digest : Buffer.alloc(bytesOf(id), 7)),
    );
    const head = all(le(4, logged.pcrIndex), le(4, logged.eventType), le(4, digests.length));
    return all(head, ...digests, le(4, logged.event.length), logged.event);
  });
  return all(le(4, 0), le(4, EVENT.noAction), Buffer.alloc(20), le(4, specId.length), specId, ...records);
}
