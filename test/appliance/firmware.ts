/** Events in the shapes that public logs of servers have. */
import {
  CALLING,
  DISK_PATH,
  event,
  filePath,
  imageLoad,
  LOADER,
  le,
  pathNode as node,
  program,
  SEPARATOR,
  writeLog,
} from '../../src/operator/dev/simulation/firmware.ts';

export { CALLING, event, LOADER, program, SEPARATOR, writeLog };

const all = (...parts: Uint8Array[]) => Buffer.concat(parts);

export const PATHS = {
  disk: DISK_PATH,
  network: node(3, 11, Buffer.alloc(33)),
  firmware: node(4, 6, Buffer.alloc(16)),
  optionRom: (device: number) => all(node(1, 1, Buffer.of(0, device)), node(4, 8, Buffer.alloc(20))),
  file: filePath,
};

export const optionRom = (device: number) => event(2, 0x80000004, imageLoad(PATHS.optionRom(device)));
export const version = (text: string) => event(0, 8, Buffer.from(text, 'utf16le'));
export const secureBoot = (value: number) =>
  event(
    7,
    0x80000001,
    all(Buffer.alloc(16), le(8, 10), le(8, 1), Buffer.from('SecureBoot', 'utf16le'), Buffer.of(value)),
  );
export const RETURNING = event(4, 0x80000007, Buffer.from('Returning from EFI Application from Boot Option'));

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
