/**
 * The pages of a script that are generated from the steps of its plan: one for each topic on which people
 * must look, compare or decide. A check that is repeated for several tokens stays on one page. Steps without
 * people get none.
 */
import { capitalised } from '#protocol/base';
import { type Participants, type Role, withRole } from '../participants.ts';
import { digestConfirmation, type Step } from '../plan.ts';
import type { Block, Page } from './markdown.ts';

interface Task {
  readonly topic: string;
  readonly blocks: readonly Block[];
}

const SIGN =
  'Then the operator and the observers sign the transcript so far. The first time, each gives the path of their key file. Enter signs.';

export function stepPages(steps: readonly Step<never>[], participants: Participants): Page[] {
  const pages: { topic: string; first: number; last: number; blocks: Block[] }[] = [];
  for (const [i, step] of steps.entries()) {
    for (const { topic, blocks } of tasksOf(step, participants)) {
      const page = pages.at(-1);
      if (page?.topic !== topic) pages.push({ topic, first: i + 1, last: i + 1, blocks: [...blocks] });
      else {
        page.last = i + 1;
        page.blocks.push(...blocks);
      }
    }
  }
  return pages.map(({ topic, first, last, blocks }) => ({
    title: capitalised(topic),
    blocks: [
      `The screen shows ${first === last ? `step ${first}` : `steps ${first} to ${last}`} of ${steps.length}.`,
      ...blocks,
    ],
  }));
}

/** Lists what people do in a step, in the order in which run/execute.ts asks. */
function tasksOf(
  { title, role, instructions, confirm = [], readAloud = [], sign }: Step<never>,
  participants: Participants,
): Task[] {
  const confirmed = (by: Role, quote: string): Block[] => {
    const names = withRole(participants, by).map(({ name }) => name);
    return [
      `${new Intl.ListFormat('en-GB').format(names)} ${names.length === 1 ? 'confirms' : 'each confirm'}:`,
      { quote },
    ];
  };
  const tasks: Task[] = confirm.map(({ topic = title, by, statement }) => ({
    topic,
    blocks: confirmed(by, statement),
  }));
  const add = (part: Block): number => tasks.push({ topic: tasks.at(-1)?.topic ?? title, blocks: [part] });
  if (instructions !== undefined && (role === 'custodian' || tasks.length > 0)) add(instructions);
  for (const digest of readAloud) {
    const reading = `The operator reads 24 words aloud. Observers follow them ${digest.onPaper ? 'on the paper that they brought' : 'on the screen'}, and write down two.`;
    const wordsTable = { heads: ['First word', 'Last word'], rows: [['', '']] };
    tasks.push({
      topic: digest.topic ?? title,
      blocks: [reading, wordsTable, ...confirmed('observer', digestConfirmation(digest))],
    });
  }
  if (sign) add(SIGN);
  return tasks;
}
