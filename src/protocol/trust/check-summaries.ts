/**
 * One sentence for each check that passed, for readers who do not know the system. Pages show it. For a check
 * that failed they show the check's own message, which says what was found.
 */
import type { CheckName } from './check.ts';

/** For each check of the fleet keys, one sentence that tells a newcomer what it means that it passed. */
export const CHECK_SUMMARIES: Readonly<Record<CheckName, string>> = {
  'bundle-form': 'The keys are written in the one form that is allowed.',
  roots: 'The list of who may vouch for the vault is in order.',
  'entry-form': 'Each key has the name that is computed from it.',
  namespace: 'The keys belong to this vault, and not to another.',
  release: 'The operator released these keys.',
  nodes: 'Every computer of the vault confirmed its own key.',
  inclusion: 'The keys are in a public log. Its rules allow new lines, and no changes to old ones.',
  witness: 'The witness checked them.',
  operator: 'The operator found no keys in the log that are not its own.',
  'third-parties': 'Enough cosigners confirmed the log.',
  sequence: 'The keys are not older than any that this device saw before.',
  'log-forward': 'The log is not shorter than any that this device saw before.',
  validity: 'The keys are valid today.',
  freshness: 'Everybody who must confirm the log did so in the last two weeks.',
  fleet: 'This vault is in use.',
  spread: 'The operator says that the computers are in several places. Nobody checked that.',
  simulated: 'The vault says that its keys are in security hardware.',
};
