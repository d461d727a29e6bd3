/**
 * Divides PCR 4 between firmware and image (docs/spec/formats.md, "Quote"). Firmwares measure different things there
 * before they start the image, and an image must have one measurement on all of them.
 */
import { concatBytes, type Id, idToBytes, NO_ID, utf8 } from '../base/bytes.ts';
import type * as v from '../base/schema.ts';
import type { firmwareDigests } from '../fleet/entry-fields.ts';
import { hash } from '../statements/signed.ts';

export type Firmware = v.Output<typeof firmwareDigests>;

/** The events of the TCG's PC Client Platform Firmware Profile that stand for no code. */
const calling = (): Id => hash(utf8('Calling EFI Application from Boot Option'));
const returning = (): Id => hash(utf8('Returning from EFI Application from Boot Option'));
const separator = (): Id => hash(new Uint8Array(4));

/** What that profile measures before an image. An image's measurement is computed with these. */
export const standardBoot = (): Id[] => [calling(), separator()];

export const isStandardBoot = (boot: readonly Id[]): boolean => boot.join() === standardBoot().join();

const hashOfAll = (digests: readonly Id[]): Id => hash(concatBytes(...digests.map(idToBytes)));

/** The value of a PCR that these digests have extended. */
export const extended = (digests: readonly Id[]): Id =>
  digests.reduce((pcr, digest) => hashOfAll([pcr, digest]), NO_ID);

/** With the standard events it is the one of release 0.4. */
export const firmwareId = ({ pcr0, pcr2, boot }: Firmware): Id =>
  hashOfAll(isStandardBoot(boot) ? [pcr0, pcr2] : [pcr0, pcr2, extended(boot)]);

/**
 * The programs that ran before the image. It goes by digests, because nothing signs what a log calls an event. (Attack:
 * the operator's own loader starts the real image, and changes it in memory.)
 */
export function programsIn({ boot }: Pick<Firmware, 'boot'>): Id[] {
  const harmless = [calling(), returning(), separator()];
  return boot.filter((digest) => !harmless.includes(digest));
}
