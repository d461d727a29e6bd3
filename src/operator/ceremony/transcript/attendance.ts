/** Describes how a ceremony's attendance differed from the default: everybody in one room, each with one role. */
import type { AttendedParameters } from '../participants.ts';
import type { RecordedFacts } from '../plan.ts';
import { UNLOCKED } from '../steps/common.ts';

export function describeAttendance(
  { people, custody, attendance }: AttendedParameters,
  recorded: RecordedFacts,
): string[] {
  const brought = [recorded.get(UNLOCKED)?.['brought']].flat().join(', ');
  const holders = [people.operator, ...people.observers].filter(({ name }) =>
    custody.custodians.some((custodian) => custodian.name === name),
  );
  const how = {
    threshold: [`Of the custodians, ${brought} gave their cards in the room.`],
    remote: [
      'Nobody met. The machine was online, so the operator could have kept the cards and the PIN.',
      ...people.observers.map(
        ({ name, key }) => `${name} signed that they built the release, with the key ${key}.`,
      ),
      `By the operator's word alone, the cards of ${brought} were given at the unlock socket.`,
    ],
  };
  return [
    ...(attendance ? how[attendance] : []),
    ...holders.map(({ name }) => `${name} is also a custodian.`),
  ];
}
