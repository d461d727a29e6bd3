/**
 * The rules for correcting an unfinished ceremony (docs/operate/ceremonies.md, "Correct a token's settings"). Both
 * the ceremony and the verifier of its transcript apply them.
 */
import { isDeepStrictEqual } from 'node:util';
import type { PinFormat, TokenLocation } from '#hsm/config';
import { fail } from '#protocol/base';
import { describePlan, type Facts, type Plan, type RecordedFacts } from '../plan.ts';
import { kindOf } from '../plans/kinds.ts';
import { inspectStepId, sameHsm } from '../steps/common.ts';
import { tokenStepId } from '../steps/create-key.ts';
import { type Correction, withCorrection } from './state.ts';

export interface Change {
  /** The token whose setting changed. Absent for the counters' capacity, which applies to all new tokens. */
  readonly token?: string;
  readonly setting: string;
  readonly from: unknown;
  readonly to: unknown;
}

const ROOM = ['pages', 'accounts'];
/** The settings that say how to access a token. All others say which token it is, or how it is prepared. */
const ACCESS = ['module', 'profile', 'initString', 'environment', 'pins'];
/** Matches environment variables that could load other code along with the module. That code would get the PINs. */
const LOADS_CODE = /^(LD_|NODE_|OPENSSL_|GCONV_)/;

export const locationsIn = ({ name, parameters }: Plan<never>): Readonly<Record<string, TokenLocation>> =>
  kindOf(name).attended?.locations(parameters) ?? {};

function differences(before: object = {}, after: object = {}): Change[] {
  const old = new Map(Object.entries(before));
  const next = new Map(Object.entries(after));
  return [...new Set([...old.keys(), ...next.keys()])]
    .map((setting) => ({ setting, from: old.get(setting), to: next.get(setting) }))
    .filter(({ from, to }) => !isDeepStrictEqual(from, to));
}

const withoutTokenSettings = ({ parameters }: Plan<never>): string =>
  JSON.stringify(parameters, (key, value) => {
    const isSetting =
      key === 'token' ? typeof value === 'object' : ROOM.includes(key) && typeof value === 'number';
    return isSetting ? undefined : value;
  });

/**
 * Lists the changed token settings.
 * @returns undefined if the plans differ in more than the settings of new tokens on this machine
 */
export function listChanges(before: Plan<never>, after: Plan<never>): Change[] | undefined {
  if (before.name !== after.name || withoutTokenSettings(before) !== withoutTokenSettings(after))
    return undefined;
  const changes = differences(before.parameters, after.parameters).filter(({ setting }) =>
    ROOM.includes(setting),
  );
  const next = locationsIn(after);
  for (const [token, location] of Object.entries(locationsIn(before))) {
    const own = differences(location, next[token]);
    const isNew = before.steps.some(({ id }) => id === inspectStepId(token));
    if (own.length > 0 && (!isNew || location.appliance || next[token]?.appliance)) return undefined;
    changes.push(...own.map((change) => ({ token, ...change })));
  }
  return changes;
}

export function describeChange({ token = 'counters', setting, from, to }: Change): string {
  const show = (value: unknown): string => JSON.stringify(value) ?? 'not set';
  const strength = setting === 'pins' && to ? `, so a PIN has ${bitsOf(to as PinFormat)} bits` : '';
  return `${token}: ${setting} was ${show(from)}, and is now ${show(to)}${strength}`;
}

const bitsOf = ({ characters, length }: PinFormat): number =>
  Math.floor(length * Math.log2(characters.length));

export const tokensIn = (changes: readonly Change[]): string[] => [
  ...new Set(changes.flatMap(({ token }) => token ?? [])),
];

/** Returns the tokens that must be prepared again, judging by the changed settings alone. */
export const replacedBy = (changes: readonly Change[]): string[] =>
  tokensIn(changes.filter(({ setting }) => !ACCESS.includes(setting)));

export const isAnotherHsm = (token: string, slot: Facts, recorded: RecordedFacts): boolean => {
  // Prefer the facts from the initialisation, because a blank token may get its serial number only then.
  const known = recorded.get(tokenStepId(token)) ?? recorded.get(inspectStepId(token));
  return known !== undefined && !sameHsm(token).holds(slot, new Map([[inspectStepId(token), known]]));
};

const refuse = (why: string): never =>
  fail('not-allowed', `the ceremony cannot be corrected like this: ${why}`);

/**
 * Validates a correction without opening an HSM.
 * @param replaced the tokens that are prepared again; by default `replacedBy` the changes
 * @throws `not-allowed`
 */
export function requireCorrectable(
  before: Plan<never>,
  after: Plan<never>,
  recorded: RecordedFacts,
  replaced?: readonly string[],
): Change[] {
  const changes = listChanges(before, after) ?? refuse('only the settings of its new tokens can change');
  for (const change of changes) requireSecretPins(change);

  const again = replaced ?? replacedBy(changes);
  const done = before.steps.filter(({ id }) => recorded.has(id));
  for (const token of again)
    if (done.some(({ worksOn, makesKey }) => worksOn === token && makesKey !== undefined))
      refuse(`${token} has keys already, so it must stay the same token`);

  for (const id of withCorrection(recorded, { replaced: again }).keys())
    if (describeStep(before, id) !== describeStep(after, id))
      refuse(`it would change the step ${id}, which has run`);
  return changes;
}

/** Refuses settings that look harmless to an observer, and would give the operator the PINs. */
function requireSecretPins({ setting, from, to }: Change): void {
  if (to === undefined) return;
  if (setting === 'pins') {
    const { characters } = to as PinFormat;
    if (new Set(characters).size < characters.length)
      refuse('"pins" repeats characters, which makes PINs easy to guess');
  }
  const variables = setting === 'environment' ? differences(from as object, to as object) : [];
  const names = variables.flatMap((variable) => (variable.to === undefined ? [] : variable.setting));
  if (setting === 'tokenFiles') names.push((to as { variable: string }).variable);
  for (const name of names) if (LOADS_CODE.test(name)) refuse(`${name} could load other code`);
}

const describeStep = (plan: Plan<never>, wanted: string): string =>
  describePlan({ ...plan, parameters: {}, steps: plan.steps.filter(({ id }) => id === wanted) });

/**
 * Validates a correction by all rules, including those about the inspected tokens.
 * @throws `not-allowed`
 */
export function checkCorrection(
  before: Plan<never>,
  after: Plan<never>,
  recorded: RecordedFacts,
  correction: Correction,
): Change[] {
  const { replaced, inspected, newPins } = correction;
  const changes = requireCorrectable(before, after, recorded, replaced);
  const changed = tokensIn(changes);
  for (const token of changed.filter((candidate) => !replaced.includes(candidate)))
    if (replacedBy(changes).includes(token) || isAnotherHsm(token, inspected[token] ?? {}, recorded))
      refuse(`${token} is another token, and must be prepared again`);

  const kept = withCorrection(recorded, { replaced });
  for (const token of [...replaced, ...Object.keys(newPins?.shareFiles ?? {})]) {
    if (!changed.includes(token)) refuse(`no setting of ${token} changes`);
    if (kept.has(tokenStepId(token))) refuse(`${token} has its PINs already`);
  }
  return changes;
}
