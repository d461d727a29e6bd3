/**
 * Writes event logs as the TCG's PC Client Platform Firmware Profile lays them out, in the shapes that public logs of
 * servers have.
 */
import { createHash } from 'node:crypto';
import type { LoggedEvent } from '../../../src/node/appliance/firmware/event-log.ts';

const le = (bytes: number, value: number) =>
  Buffer.from(value.toString(16).padStart(2 * bytes, '0'), 'hex').reverse();
const all = (...parts: Uint8Array[]) => Buffer.concat(parts);
const digestOf = (data: Uint8Array) => createHash('sha256').update(data).digest();
const node = (type: number, subtype: number, data: Buffer) =>
  all(Buffer.of(type, subtype), le(2, 4 + data.length), data);

export const PATHS = {
  disk: node(4, 1, Buffer.alloc(38)),
  network: node(3, 11, Buffer.alloc(33)),
  firmware: node(4, 6, Buffer.alloc(16)),
  optionRom: (device: number) => all(node(1, 1, Buffer.of(0, device)), node(4, 8, Buffer.alloc(20))),
  file: (name: string) => node(4, 4, Buffer.from(`${name}\0`, 'utf16le')),
};

export const event = (pcrIndex: number, eventType: number, data: Buffer): LoggedEvent => ({
  pcrIndex,
  eventType,
  digest: digestOf(data),
  event: data,
});

function imageLoad(...nodes: Buffer[]): Buffer {
  const path = all(...nodes, node(0x7f, 0xff, Buffer.of()));
  return all(Buffer.alloc(24), le(8, path.length), path);
}

export const program = (...path: Buffer[]) => event(4, 0x80000003, imageLoad(...path));
export const optionRom = (device: number) => event(2, 0x80000004, imageLoad(PATHS.optionRom(device)));
export const version = (text: string) => event(0, 8, Buffer.from(text, 'utf16le'));
export const secureBoot = (value: number) =>
  event(
    7,
    0x80000001,
    all(Buffer.alloc(16), le(8, 10), le(8, 1), Buffer.from('SecureBoot', 'utf16le'), Buffer.of(value)),
  );
export const SEPARATOR = event(4, 4, Buffer.alloc(4));
export const CALLING = event(4, 0x80000007, Buffer.from('Calling EFI Application from Boot Option'));
export const RETURNING = event(4, 0x80000007, Buffer.from('Returning from EFI Application from Boot Option'));
export const LOADER = program(PATHS.disk, PATHS.file('\\EFI\\BOOT\\BOOTX64.EFI'));

/** What firmwares measure before the disk's loader. */
export const FIRMWARES = {
  'as the profile says': [version('1'), CALLING, SEPARATOR],
  'without the action': [version('1'), optionRom(3), SEPARATOR],
  'with a program of its own': [
    version('1'),
    program(PATHS.file('\\vendor\\services.efi')),
    CALLING,
    SEPARATOR,
  ],
  'with nothing in PCR 4': [version('1')],
};

const SIZES = new Map([
  [0x4, 20],
  [0xb, 32],
  [0xc, 48],
]);

export function writeLog(
  events: readonly LoggedEvent[],
  { algorithms = [0x4, 0xb], locality = 0 } = {},
): Buffer {
  const sizes = algorithms.map((id) => all(le(2, id), le(2, SIZES.get(id)!)));
  const specId = all(
    Buffer.from('Spec ID Event03\0'),
    le(4, 0),
    Buffer.of(0, 2, 0, 2),
    le(4, sizes.length),
    ...sizes,
    le(1, 0),
  );
  const startup =
    locality > 0 ? [event(0, 3, all(Buffer.from('StartupLocality\0'), Buffer.of(locality)))] : [];
  const records = [...startup, ...events].map((one) => {
    const digests = algorithms.map((id) =>
      all(le(2, id), id === 0xb ? one.digest : Buffer.alloc(SIZES.get(id)!, 7)),
    );
    return all(
      le(4, one.pcrIndex),
      le(4, one.eventType),
      le(4, digests.length),
      ...digests,
      le(4, one.event.length),
      one.event,
    );
  });
  return all(le(4, 0), le(4, 3), Buffer.alloc(20), le(4, specId.length), specId, ...records);
}
