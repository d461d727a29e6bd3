/** Predicts the PCR values after a unified kernel image has booted (protocol/trust/quote.ts). */
import { extended, IMAGE_PROGRAMS, standardBoot } from '#protocol/attestation';
import { fail, type Id, idFromBytes, idToBytes } from '#protocol/base';
import { sha256 } from '../tpm/objects.ts';

/** The kernel image's sections, in the order in which systemd-stub measures them. */
export const SECTIONS = ['.linux', '.osrel', '.cmdline', '.initrd'] as const;

// The offsets of fields in a PE32+ file, by their names in Microsoft's PE format.
const E_LFANEW = 0x3c;
const PE_SIGNATURE_BYTES = 4;
const COFF_HEADER = { numberOfSections: 2, sizeOfOptionalHeader: 16, end: 20 } as const;
const OPTIONAL_HEADER = { sizeOfHeaders: 60, checkSum: 64, subsystem: 68, certificateTable: 144 } as const;
const DATA_DIRECTORY = { size: 4, end: 8 } as const;
const SECTION_HEADER = { virtualSize: 8, sizeOfRawData: 16, pointerToRawData: 20, end: 40 } as const;

/** @returns for each of IMAGE_PCRS, the digests by which a standard boot extends it @throws `malformed` */
export function eventsOf(image: Buffer): Buffer[][] {
  try {
    const started = [
      ...standardBoot().map((digest) => Buffer.from(digest, 'hex')),
      authenticode(image),
      authenticode(sectionOf(image, '.linux')),
    ];
    const sections = SECTIONS.flatMap((name) => [
      sha256(Buffer.from(`${name}\0`)),
      sha256(sectionOf(image, name)),
    ]);
    return [started, sections, [], []];
  } catch (error) {
    return fail('malformed', 'this is not the kernel image of an appliance', {}, error);
  }
}

/** @throws `malformed` */
export const imagePcrsOf = (image: Buffer): Buffer =>
  Buffer.concat(eventsOf(image).map((digests) => idToBytes(extended(digests.map(idFromBytes)))));

/** The digests that the image adds to PCR 4, under any firmware. @throws `malformed` */
export function programsOf(image: Buffer): Id[] {
  const [started = []] = eventsOf(image);
  return started.slice(-IMAGE_PROGRAMS).map(idFromBytes);
}

export const measurementOf = (imagePcrs: Uint8Array): Id => idFromBytes(sha256(imagePcrs));

/** Reads the headers of a PE32+ file. */
function headersOf(file: Buffer) {
  const coff = file.readUInt32LE(E_LFANEW) + PE_SIGNATURE_BYTES;
  const optional = coff + COFF_HEADER.end;
  const table = optional + file.readUInt16LE(coff + COFF_HEADER.sizeOfOptionalHeader);
  const sections = Array.from({ length: file.readUInt16LE(coff + COFF_HEADER.numberOfSections) }, (_, i) => {
    const header = file.subarray(table + SECTION_HEADER.end * i);
    return {
      name: header.toString('latin1', 0, SECTION_HEADER.virtualSize).replaceAll('\0', ''),
      size: header.readUInt32LE(SECTION_HEADER.virtualSize),
      stored: header.readUInt32LE(SECTION_HEADER.sizeOfRawData),
      start: header.readUInt32LE(SECTION_HEADER.pointerToRawData),
    };
  });
  return { optional, sections };
}

function sectionOf(file: Buffer, wanted: string): Buffer {
  const found = headersOf(file).sections.find(({ name }) => name === wanted);
  if (found === undefined) throw new RangeError(`no section ${wanted}`);
  return file.subarray(found.start, found.start + found.size);
}

/** The Authenticode digest, by which firmware measures a program. It omits the checksum and the signatures. */
function authenticode(file: Buffer): Buffer {
  const { optional, sections } = headersOf(file);
  const signatures = optional + OPTIONAL_HEADER.certificateTable;
  const headerBytes = file.readUInt32LE(optional + OPTIONAL_HEADER.sizeOfHeaders);
  const hashedBytes = sections.reduce((sum, { stored }) => sum + stored, headerBytes);
  return sha256(
    file.subarray(0, optional + OPTIONAL_HEADER.checkSum),
    file.subarray(optional + OPTIONAL_HEADER.subsystem, signatures),
    file.subarray(signatures + DATA_DIRECTORY.end, headerBytes),
    ...sections
      .toSorted((a, b) => a.start - b.start)
      .map(({ start, stored }) => file.subarray(start, start + stored)),
    file.subarray(hashedBytes, file.length - file.readUInt32LE(signatures + DATA_DIRECTORY.size)),
  );
}
