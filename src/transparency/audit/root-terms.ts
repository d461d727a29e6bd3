/** Describes a root's cosigner threshold and who runs its log, for `verify`, `doctor` and a partner that joins. */
import type { Root } from '#protocol/trust';

/** Whether two cosigners could each sign another history, and clients would accept both. */
export const lacksThreshold = (root: Root): boolean =>
  root.cosignerThreshold === undefined && root.cosigners.length > 1;

export const OPERATOR_RUNS_LOG =
  'The operator runs this log itself, so nobody else checks an entry, a readmission or a restore before it is admitted. ' +
  'The cosigners make a false key public and permanent, but do not prevent it. ' +
  'The operator also has all root keys, with which it could name other cosigners for one device.';

export function describeThreshold(root: Root): string {
  const { length } = root.cosigners;
  if (root.cosignerThreshold !== undefined)
    return `Registering a key needs ${root.cosignerThreshold} of the ${length} cosigners, and a recovery needs one. Clients before release 0.8 register with one.`;
  return lacksThreshold(root)
    ? `This root lets clients register with any one of its ${length} cosigners. So operator and witness could show two users different logs, although every cosigner is honest.`
    : `The root names ${length === 1 ? 'one cosigner, which clients demand' : 'no cosigner'}.`;
}
