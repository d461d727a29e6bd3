/**
 * Splits the measurements in the TPM's PCR 4 into the firmware's and the image's (docs/spec/formats.md, "Quote").
 * Firmwares measure different things there before they start the image, and an image must have one measurement on
 * all of them.
 */
import { concatBytes, type Id, idToBytes, NO_ID, utf8 } from '../base/bytes.ts';
import type * as v from '../base/schema.ts';
import type { firmwareDigests } from '../fleet/entry-fields.ts';
import { hash } from '../statements/signed.ts';

export type Firmware = v.Output<typeof firmwareDigests>;

/** The digests of the events that measure no code, from the TCG's PC Client Platform Firmware Profile. */
const calling = (): Id => hash(utf8('Calling EFI Application from Boot Option'));
const returning = (): Id => hash(utf8('Returning from EFI Application from Boot Option'));
const separator = (): Id => hash(new Uint8Array(4));

/**
 * The events that the TCG profile measures before an image. An image's measurement is computed with these.
 */
export const standardBoot = (): Id[] => [calling(), separator()];

export const isStandardBoot = (boot: readonly Id[]): boolean => boot.join() === standardBoot().join();

const hashOfAll = (digests: readonly Id[]): Id => hash(concatBytes(...digests.map(idToBytes)));

/** The value of a PCR that these digests have extended. */
export const extended = (digests: readonly Id[]): Id =>
  digests.reduce((pcr, digest) => hashOfAll([pcr, digest]), NO_ID);

/**
 * Returns the id of a firmware. With the standard boot events, it equals the id that release 0.4 computes.
 */
export const firmwareId = ({ pcr0, pcr2, boot }: Firmware): Id =>
  hashOfAll(isStandardBoot(boot) ? [pcr0, pcr2] : [pcr0, pcr2, extended(boot)]);

/**
 * Returns the digests of the programs that ran before the image. It recognises harmless events by digest,
 * because their descriptions in the event log are not signed. (Attack: the operator's own loader starts the
 * real image, and changes it in memory.)
 */
export function programsIn({ boot }: Pick<Firmware, 'boot'>): Id[] {
  const harmless = [calling(), returning(), separator()];
  return boot.filter((digest) => !harmless.includes(digest));
}
