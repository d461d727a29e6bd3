/** Compares the ceremony that a command asks for with the unfinished ceremony that it would continue. */

import { existsSync } from 'node:fs';
import { PAGES_DEFAULT } from '#hsm/provisioning';
import { fail } from '#protocol/base';
import type { Fact, Facts, Plan } from '../../ceremony/plan.ts';
import { kindOf } from '../../ceremony/plans/kinds.ts';
import { type Change, listChanges, requireCorrectable } from '../../ceremony/transcript/correction.ts';
import { recordedIn } from '../../ceremony/transcript/state.ts';
import { END } from '../../ceremony/transcript/transcript.ts';
import type { Ceremony } from '../../deployment/ceremonies/history.ts';
import type { Deployment } from '../../deployment/deployment.ts';

export interface Resumption {
  readonly parameters: object;
  /** The corrections that the observers must confirm first. */
  readonly changes: readonly Change[];
}

/**
 * Compares an unfinished ceremony with the wanted one, and lists the corrections.
 * @throws `configuration` or `not-allowed` if more has changed than can be corrected
 */
export function planResumption(
  begun: Ceremony,
  wanted: Plan<never>,
  { pages, accounts }: Deployment,
): Resumption {
  const refuse = (): never =>
    fail(
      'configuration',
      `the ceremony in ${begun.folder} is unfinished, and began with another command or file. Finish it with those: only the settings of its new tokens can be corrected. If it has not touched a token yet, you can remove that folder instead`,
    );
  if (begun.plan !== wanted.name) refuse();
  const kind = kindOf(begun.plan);
  const before = kind.plan(begun.parameters);
  // Keep the default counter capacity that the ceremony began with, because the default depends on the tokens and
  // on the release.
  const keepsDefault =
    pages === undefined && accounts === undefined && begun.parameters['pages'] === PAGES_DEFAULT;
  const after = kind.plan({
    ...withKeptValues(begun.parameters, wanted.parameters),
    ...(keepsDefault && { pages: PAGES_DEFAULT, accounts: undefined }),
  });
  const changes = listChanges(before, after) ?? refuse();
  if (changes.length === 0) return { parameters: begun.parameters, changes };
  if (begun.lines.some(({ step }) => step === END)) refuse();
  requireCorrectable(before, after, recordedIn(begun.lines));
  return { parameters: after.parameters, changes };
}

/** The parameters that say who attends and how they are asked. A ceremony that an earlier release began keeps its own. */
const PROCEDURE = ['attendance', 'checklists', 'inOneTurn'];
const DATES = ['validFrom', 'validUntil', 'expires'];
const isFacts = (fact: Fact | undefined): fact is Facts => typeof fact === 'object' && !Array.isArray(fact);

/**
 * Copies into the wanted parameters the recorded values that must not change: the dates from the ceremony's first
 * day, and the path of an already removed PIN file, which may differ if its folder has moved.
 */
function withKeptValues(recorded: Facts, wanted: Facts): Facts {
  const entries = Object.entries(wanted).map(([key, value]) => {
    const old = recorded[key];
    const isUsedUp = key === 'pinFile' && !existsSync(String(value)) && !existsSync(String(old));
    if (PROCEDURE.includes(key)) return [key, old];
    if (DATES.includes(key) || isUsedUp) return [key, old ?? value];
    return [key, isFacts(old) && isFacts(value) ? withKeptValues(old, value) : value];
  });
  return Object.fromEntries(entries);
}
