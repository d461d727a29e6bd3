/**
 * For tests that repeat one rule over many crash points or nodes. By default they try a sample. They try all
 * with --long, as in .ci/nightly.
 */
export const isLong = process.env['HOLDFAST_LONG'] === '1';

/** How many steps a sweep advances at a time. */
export const stride = (byDefault: number): number => (isLong ? 1 : byDefault);

/** @param others the cases that a sample leaves out */
export const sample = <T>(byDefault: readonly T[], others: readonly T[]): T[] => [
  ...byDefault,
  ...(isLong ? others : []),
];

/** How many cases a generated test tries. */
export const runs = (byDefault: number, long: number): number => (isLong ? long : byDefault);
