/** Predicts from a unified kernel image what the TPM holds once it has booted (protocol/trust/quote.ts). */
import { fail, type Id, idFromBytes } from '#protocol/base';
import { sha256 } from './tpm.ts';

/** In the order in which systemd-stub measures them. */
export const SECTIONS = ['.linux', '.osrel', '.cmdline', '.initrd'] as const;

const extended = (digests: readonly Buffer[]): Buffer =>
  digests.reduce((pcr, digest) => sha256(pcr, digest), Buffer.alloc(32));

/** @returns for each of IMAGE_PCRS, the digests by which a boot extends it @throws `malformed` */
export function eventsOf(image: Buffer): Buffer[][] {
  try {
    // The first two are in the TCG's PC Client Platform Firmware Profile.
    const started = [
      sha256(Buffer.from('Calling EFI Application from Boot Option')),
      sha256(Buffer.alloc(4)),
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
export const imagePcrsOf = (image: Buffer): Buffer => Buffer.concat(eventsOf(image).map(extended));

export const measurementOf = (imagePcrs: Uint8Array): Id => idFromBytes(sha256(imagePcrs));

/** Reads the headers of a PE32+ file. */
function headersOf(file: Buffer) {
  const coff = file.readUInt32LE(0x3c) + 4;
  const optional = coff + 20;
  const table = optional + file.readUInt16LE(coff + 16);
  const sections = Array.from({ length: file.readUInt16LE(coff + 2) }, (_, i) => {
    const at = table + 40 * i;
    const name = file.toString('latin1', at, at + 8).replaceAll('\0', '');
    const [size, stored, start] = [8, 16, 20].map((field) => file.readUInt32LE(at + field));
    return { name, size, start, stored } as { name: string; size: number; start: number; stored: number };
  });
  return { optional, sections };
}

function sectionOf(file: Buffer, wanted: string): Buffer {
  const found = headersOf(file).sections.find(({ name }) => name === wanted);
  if (found === undefined) throw new RangeError(`no section ${wanted}`);
  return file.subarray(found.start, found.start + found.size);
}

/** The digest by which firmware measures a program: all but its checksum and signatures. */
function authenticode(file: Buffer): Buffer {
  const { optional, sections } = headersOf(file);
  const [checksum, signatures, headerBytes] = [
    optional + 64,
    optional + 144,
    file.readUInt32LE(optional + 60),
  ];
  const hashedBytes = sections.reduce((sum, { stored }) => sum + stored, headerBytes);
  return sha256(
    file.subarray(0, checksum),
    file.subarray(checksum + 4, signatures),
    file.subarray(signatures + 8, headerBytes),
    ...sections
      .toSorted((a, b) => a.start - b.start)
      .map(({ start, stored }) => file.subarray(start, start + stored)),
    file.subarray(hashedBytes, file.length - file.readUInt32LE(signatures + 4)),
  );
}
