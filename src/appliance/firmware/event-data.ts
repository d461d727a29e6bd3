/**
 * Decodes and describes the data of TPM event log entries. Device paths follow chapter 10 of the UEFI
 * specification. Pure.
 */
import { tryVerify } from '#protocol/statements';
import { EVENT_TYPES, type LoggedEvent } from './event-log.ts';
import { UefiReader } from './uefi-reader.ts';

/** Type and subtype of an EFI_DEVICE_PATH_PROTOCOL. */
const NODES = {
  pci: 0x0101,
  macAddress: 0x030b,
  hardDrive: 0x0401,
  filePath: 0x0404,
  firmwareFile: 0x0406,
  relativeOffsetRange: 0x0408,
} as const;
const NODE_HEADER_BYTES = 4;
const GUID_BYTES = 16;
const TEXT_MAX = 80;

interface PathNode {
  readonly kind: number;
  readonly data: Buffer;
}

export interface Program {
  readonly source: 'the network' | 'a disk' | 'an option ROM' | 'the firmware' | undefined;
  /** The program's file path, and its device's PCI path. Either may be empty. */
  readonly file: string;
  readonly pciPath: string;
}

/** A log is untrusted and is shown in terminals, so no control character may pass. */
const printable = (text: string): string =>
  text
    .replaceAll('\0', '')
    .replace(/[^ -~]/g, '?')
    .slice(0, TEXT_MAX);

/** Parses UEFI_IMAGE_LOAD_EVENT. */
function devicePathIn(event: Buffer): PathNode[] {
  const read = new UefiReader(event);
  read.uint64(); // ImageLocationInMemory
  read.uint64(); // ImageLengthInMemory
  read.uint64(); // ImageLinkTimeAddress
  const path = new UefiReader(read.bytes(read.uint64()));
  const nodes: PathNode[] = [];
  while (path.rest.length > 0)
    nodes.push({
      kind: (path.uint8() << 8) | path.uint8(),
      data: path.bytes(path.uint16() - NODE_HEADER_BYTES),
    });
  return nodes;
}

/** Tells where a program was loaded from, given the event of a UEFI application or driver. */
export function programOf({ event }: LoggedEvent): Program {
  const nodes = tryVerify(() => devicePathIn(event)) ?? [];
  const all = (wanted: number): Buffer[] =>
    nodes.flatMap(({ kind, data }) => (kind === wanted ? [data] : []));
  const sources = [
    [NODES.macAddress, 'the network'],
    [NODES.hardDrive, 'a disk'],
    [NODES.relativeOffsetRange, 'an option ROM'],
    [NODES.firmwareFile, 'the firmware'],
  ] as const;
  const places = all(NODES.pci).map(
    ([pciFunction = 0, device = 0]) => `${device.toString(16)}.${pciFunction}`,
  );
  return {
    source: sources.find(([kind]) => all(kind).length > 0)?.[1],
    file: printable(Buffer.concat(all(NODES.filePath)).toString('utf16le')),
    pciPath: printable(places.join('/')),
  };
}

/** Parses UEFI_VARIABLE_DATA. */
export function variableOf({ event }: LoggedEvent): { name: string; value: Buffer } | undefined {
  return tryVerify(() => {
    const read = new UefiReader(event);
    read.bytes(GUID_BYTES); // VariableName
    const unicodeNameLength = read.uint64();
    const variableDataLength = read.uint64();
    return {
      name: read.bytes(2 * unicodeNameLength).toString('utf16le'),
      value: read.bytes(variableDataLength),
    };
  });
}

export const isFailedBootAttempt = ({ eventType, event }: LoggedEvent): boolean =>
  eventType === EVENT_TYPES.EV_EFI_ACTION && event.includes('Returning from EFI Application');

function describeProgram(what: string, logged: LoggedEvent): string {
  const { source, file, pciPath } = programOf(logged);
  return `${file ? `the ${what} ${file}` : `a ${what}`}${source ? ` from ${source}` : ''}${pciPath && ` at PCI ${pciPath}`}`;
}

/** Describes an event in at most 255 printable ASCII characters. */
export function describeEvent(logged: LoggedEvent): string {
  const { eventType, event } = logged;
  if (isFailedBootAttempt(logged)) return 'a boot option that was tried first, and failed';
  switch (eventType) {
    case EVENT_TYPES.EV_EFI_BOOT_SERVICES_APPLICATION:
      return describeProgram('program', logged);
    case EVENT_TYPES.EV_EFI_BOOT_SERVICES_DRIVER:
    case EVENT_TYPES.EV_EFI_RUNTIME_SERVICES_DRIVER:
      return describeProgram('driver', logged);
    case EVENT_TYPES.EV_ACTION:
    case EVENT_TYPES.EV_EFI_ACTION:
      return `the action "${printable(event.toString('latin1'))}"`;
    case EVENT_TYPES.EV_S_CRTM_VERSION:
      return "the firmware's version";
    case EVENT_TYPES.EV_POST_CODE:
    case EVENT_TYPES.EV_S_CRTM_CONTENTS:
    case EVENT_TYPES.EV_EFI_PLATFORM_FIRMWARE_BLOB:
    case EVENT_TYPES.EV_EFI_PLATFORM_FIRMWARE_BLOB2:
      return "a part of the firmware's code";
    default: {
      const name = Object.entries(EVENT_TYPES).find(([, type]) => type === eventType)?.[0];
      return `the event ${name ?? `0x${eventType.toString(16)}`}`;
    }
  }
}
