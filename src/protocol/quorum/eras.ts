/**
 * A passcode's generation number encodes its era: the latest readmission before the passcode was set
 * (docs/spec/protocol.md, "Passcodes after a readmission"). The depositor signs the generation, so all members read
 * the same from it, and nobody can make an earlier registration look new by collecting votes for it again.
 *
 *   generation = era * 2^20 + serial number
 */
const ERA_LENGTH = 2 ** 20;
/** Eras use only the lower half of all generations, so that no fleet entry can leave a slot without a next one. */
const ERA_MAX = 2047;
/**
 * The highest readmission number that is accepted without a signature. So a lie can use up only half of the
 * eras.
 */
export const REPORTED_ERA_MAX = 1023;

/** A client that is about to deposit sends this as the generation of its status request. */
export const FOR_DEPOSIT = 0xffff_ffff;

/** Returns a generation's era: the number of the fleet entry that began the readmission, or 0 for none. */
export const eraOf = (generation: number): number => Math.floor(generation / ERA_LENGTH);

/**
 * Returns a generation's serial number. It keeps counting across eras, so that a device can see that a
 * restore has lost a change.
 */
export const serialOf = (generation: number): number => generation % ERA_LENGTH;

/** Raises a generation to this era, keeping its serial number. A generation of a later era stays unchanged. */
export function inEra(generation: number, era: number): number {
  return era > ERA_MAX ? generation : Math.max(generation, era * ERA_LENGTH + serialOf(generation));
}
