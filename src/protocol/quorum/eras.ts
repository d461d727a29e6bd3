/**
 * A passcode's generation tells after which readmission it was set (docs/spec/protocol.md, "Passcodes after a
 * readmission"). The depositor signs the generation, so all members read the same from it, and nobody can make an
 * earlier registration look new by collecting votes for it again.
 *
 *   generation = era * 2^20 + serial number
 */
const ERA_LENGTH = 2 ** 20;
/** Leaves the upper half of all generations, so that no fleet entry can use them up. */
const ERA_MAX = 2047;

/** As the generation of a status request: the client is about to deposit. Earlier releases ignore it. */
export const FOR_DEPOSIT = 0xffff_ffff;

/** The number of the fleet entry that began the readmission; 0 for none. */
export const eraOf = (generation: number): number => Math.floor(generation / ERA_LENGTH);

/** The serial number keeps counting across eras, so that a device can see that a restore has lost a change. */
export const serialOf = (generation: number): number => generation % ERA_LENGTH;

/** Moves a generation up to an era, unless it is there or beyond. */
export function inEra(generation: number, era: number): number {
  return era > ERA_MAX ? generation : Math.max(generation, era * ERA_LENGTH + serialOf(generation));
}
