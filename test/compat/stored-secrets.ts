/** The passcodes and keys of the people in the fixtures. Frozen data depends on them, so they never change. */
import { createHash } from 'node:crypto';

export const PASSCODES = { first: '83120465', second: '55190273', third: '60937152' } as const;
export const WRONG_PASSCODE = '99417263';
/** The value of an app's secret `seed`. */
export const SEED = Uint8Array.of(0, 7, 255);

export const sha256 = (data: Uint8Array | string): string => createHash('sha256').update(data).digest('hex');

/** The backup key of a user after this many rotations. */
export const keyOf = (user: string, rotations = 0): string => sha256(`${user} ${rotations}`);
