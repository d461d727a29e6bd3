/** Asks the confirmations of several steps as one numbered list, so that each person answers once. */
import { isDeepStrictEqual } from 'node:util';
import { assert } from '#protocol/base';
import { type Confirmation, digestConfirmation, type RecordedFacts, type Step } from '../plan.ts';
import { describeSpoken } from '../transcript/transcript.ts';

export const TOKENS_CHECKLIST = 'checklist/tokens';

export interface Checklist {
  readonly id: string;
  readonly title: string;
  /** The ids of the steps whose confirmations the checklist gathers. */
  readonly of: readonly string[];
  /** The id of the step that the checklist precedes. */
  readonly before: string;
  /** Lines with the parameters that the statements refer to. People see them before they answer. */
  readonly shows?: readonly string[] | undefined;
  /** Whether the checklist also gathers the digests that these steps have read aloud. */
  readonly includesDigests?: true;
}

type Item = Confirmation & { readonly step: Step<never> };

/**
 * Gathers the confirmations of several steps into one checklist. Every statement is still shown, and recorded in
 * the transcript. All later steps depend on the checklist.
 */
export function withChecklist<Workspace>(
  steps: readonly Step<Workspace>[],
  list: Checklist,
): readonly Step<Workspace>[] {
  const isListed = ({ id }: Step<Workspace>): boolean => list.of.includes(id);
  const items = steps
    .filter(isListed)
    .flatMap((step) => confirmationsOf(step, list).map((confirmation) => ({ ...confirmation, step })));
  if (items.length === 0) return steps;

  const position = steps.findIndex(({ id }) => id === list.before);
  const isInTime = items.every(({ step }) => step.execute === undefined || steps.indexOf(step) >= position);
  assert(position >= 0 && isInTime, `${list.id} must come before what it permits`);
  const gathered = { confirm: [], ...(list.includesDigests && { readAloud: [] }) };
  const unprompted = steps.map((step) => (isListed(step) ? { ...step, ...gathered } : step));
  return [
    ...unprompted.slice(0, position),
    checklistStep(list, items),
    ...unprompted.slice(position).map((step) => ({ ...step, dependsOn: [list.id, ...step.dependsOn] })),
  ];
}

function confirmationsOf({ confirm = [], readAloud = [] }: Step<never>, list: Checklist): Confirmation[] {
  if (!list.includesDigests) return [...confirm];
  const digests = readAloud.map(
    (spoken): Confirmation => ({
      topic: spoken.what,
      by: 'observer',
      statement: digestConfirmation(spoken),
      shows: (facts) => describeSpoken(spoken, facts),
    }),
  );
  return [...confirm, ...digests];
}

function checklistStep({ id, title, shows: lines = [] }: Checklist, items: readonly Item[]): Step<unknown> {
  const compared = items.filter(({ shows }) => shows !== undefined);
  const shownIn = (recorded: RecordedFacts): string[] => [
    ...lines,
    ...compared.map(
      ({ step, shows }) => `${step.id.split('/')[0]}: ${shows?.(recorded.get(step.id) ?? {}, [])}`,
    ),
  ];
  const statements = items.map(({ step, by, statement }) => ({ step: step.id, by, statement }));
  // Identify the statements by step and role, without their wording, which a later version may change.
  const subjectsOf = (all: typeof statements): string[] => all.map(({ step, by }) => `${step} ${by}`);
  return {
    id,
    role: 'observer',
    title,
    dependsOn: compared.map(({ step }) => step.id),
    confirm: [...Map.groupBy(items, ({ by }) => by)].map(
      ([by, own]): Confirmation => ({
        by,
        statement: numbered(own),
        ...(compared.length + lines.length > 0 && { shows: ({ shown }) => ['', shown].flat().join('\n  ') }),
      }),
    ),
    readBack: async (_, recorded) => ({ statements, shown: shownIn(recorded) }),
    postconditions: [
      {
        must: `all ${items.length} statements are on record`,
        holds: ({ statements: found }) =>
          Array.isArray(found) && isDeepStrictEqual(subjectsOf(found.map(Object)), subjectsOf(statements)),
      },
    ],
  };
}

/**
 * Formats the statements as a numbered list, with the titles of their steps, which say which host or machine is
 * meant.
 */
function numbered(items: readonly Item[]): string {
  const lines = [...Map.groupBy(items, ({ statement }) => statement)].flatMap(([statement, same], i) => [
    `  ${i + 1}. ${statement}.`,
    ...same.flatMap(({ step, topic }) => (topic === undefined ? `       (to ${step.title})` : [])),
  ]);
  return ['each of these is true:', ...lines].join('\n');
}
