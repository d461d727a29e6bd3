/**
 * Checks a plan without executing it. A plan that fails the check has a bug, or comes from parameters that should
 * have been refused, and is not executed.
 */
import { assert } from '#protocol/base';
import { withRole } from './participants.ts';
import type { Plan, Step } from './plan.ts';

/** The attributes that must be read back after a key is made. Only the HSM itself could misreport them. */
const REQUIRED_ATTRIBUTES = [
  'CKA_LOCAL',
  'CKA_SENSITIVE',
  'CKA_ALWAYS_SENSITIVE',
  'CKA_NEVER_EXTRACTABLE',
  'CKA_EXTRACTABLE',
  'CKA_MODIFIABLE',
  'CKA_COPYABLE',
  'CKA_DESTROYABLE',
  'CKA_ALLOWED_MECHANISMS',
] as const;

/** Names a key in a token, such as "node-1: holdfast-identity". */
export const keyName = (token: string, label: string): string => `${token}: ${label}`;
const tokenOf = (created: string): string | undefined => /^(.+): holdfast-/.exec(created)?.[1];

/** Returns the problems of a plan; none if it is sound. */
export function lintPlan(plan: Plan<never>): string[] {
  const steps: readonly Step<never>[] = plan.steps;
  return [
    ...orderProblems(steps),
    ...steps.flatMap((step) => stepProblems(step, plan)),
    ...creationProblems(steps),
  ];
}

/**
 * Asserts that a plan passes the lint.
 * @throws an error that lists all problems
 */
export function assertValidPlan(plan: Plan<never>): void {
  const problems = lintPlan(plan);
  assert(problems.length === 0, `the plan ${plan.name} is not sound: ${problems.join('; ')}`);
}

function orderProblems(steps: readonly Step<never>[]): string[] {
  const seen = new Set<string>();
  const problems: string[] = [];
  for (const { id, dependsOn } of steps) {
    if (seen.has(id)) problems.push(`two steps are called ${id}`);
    for (const prerequisite of dependsOn)
      if (!seen.has(prerequisite)) problems.push(`${id} waits for ${prerequisite}, which is not before it`);
    seen.add(id);
  }
  return problems;
}

function stepProblems(
  { id, role, title, postconditions, confirm = [], execute, readAloud = [], sign }: Step<never>,
  { participants }: Plan<never>,
): string[] {
  const problems: string[] = [];
  if (title === '') problems.push(`${id} does not say what it does`);
  if (postconditions.length === 0) problems.push(`${id} has nothing that must be true after it`);
  if (execute !== undefined && postconditions.every(({ excusable }) => excusable))
    problems.push(`${id} makes something, and an exception could excuse all of it`);
  const roles = [role, ...confirm.map(({ by }) => by)];
  if (participants !== undefined)
    for (const one of roles)
      if (withRole(participants, one).length === 0) problems.push(`${id} wants a ${one}, and nobody is one`);
  if (participants === undefined && (confirm.length > 0 || readAloud.length > 0 || sign))
    problems.push(`${id} wants people, and the plan has none`);
  return problems;
}

/**
 * Checks that nothing is created twice, that all required attributes of each key are read back, and that every
 * token with keys gets a misuse test.
 */
function creationProblems(steps: readonly Step<never>[]): string[] {
  const problems: string[] = [];
  const created = new Map<string, Step<never>>();
  for (const step of steps) {
    for (const artifact of step.creates ?? []) {
      const dependsOn = created.get(artifact);
      if (dependsOn !== undefined) problems.push(`${step.id} makes ${artifact}, which ${dependsOn.id} makes`);
      created.set(artifact, step);
    }
  }
  for (const [artifact, step] of created) {
    const token = tokenOf(artifact);
    if (token === undefined) continue;
    const conditions = step.postconditions.map(({ must }) => must).join(' ');
    const missing = REQUIRED_ATTRIBUTES.filter(
      (attribute) => !new RegExp(`\\b${attribute}\\b`).test(conditions),
    );
    if (missing.length > 0)
      problems.push(`${step.id} makes ${artifact} and does not read back ${missing.join(', ')}`);
    const misuse = steps.find(({ misuseTarget }) => misuseTarget === token);
    if (misuse === undefined) problems.push(`nobody tries what ${token} must refuse`);
    else if (!waitsFor(misuse, step.id, steps)) problems.push(`${misuse.id} does not wait for ${step.id}`);
  }
  return problems;
}

function waitsFor({ dependsOn }: Step<never>, id: string, steps: readonly Step<never>[]): boolean {
  return dependsOn.some((prerequisite) => {
    const step = steps.find((step) => step.id === prerequisite);
    return prerequisite === id || (step !== undefined && waitsFor(step, id, steps));
  });
}
