/**
 * Makes the script for the people in the room from the plan that will run. Each thing that they must see,
 * compare or decide has one numbered page and one box. The program checks everything else by itself, and the
 * dry run lists it. The script must be enough for somebody who has never attended a ceremony.
 */

import { assert, propertiesOf } from '#protocol/base';
import { HANDOVER } from '../cards/custody.ts';
import { allParticipants, type Participants, signersOf, withRole } from '../participants.ts';
import type { Plan } from '../plan.ts';
import { DELIVERY_NOTE, UNLOCKED } from '../steps/common.ts';
import type { Block, Page } from './markdown.ts';
import { stepPages } from './step-pages.ts';

/**
 * Builds the pages of a ceremony's printed script.
 * @param warnings about the parameters, in sentences
 */
export function buildScript(plan: Plan<never>, warnings: readonly string[] = []): Page[] {
  const { participants } = plan;
  assert(participants !== undefined, 'only a plan with people has a script');
  const tasks = [
    agreementPage(plan, warnings),
    ...stepPages(plan.steps, participants),
    signaturePage(participants),
    VERIFICATION_PAGE,
  ];
  return [
    coverPage(plan, participants, tasks.length),
    ...tasks.map(({ title, blocks }, i) => ({
      title: `${i + 1} of ${tasks.length}. ${title}`,
      blocks: [...blocks, { box: 'Done. Time ________ Initials ________' }],
    })),
    backPage(plan),
  ];
}

const planArguments = ({ name }: Plan<never>): string => `${name} --parameters parameters.json`;
const blankTable = (heads: readonly string[], rows: number): Block => ({
  heads,
  rows: Array.from({ length: rows }, () => heads.map(() => '')),
});

const coverPage = (plan: Plan<never>, participants: Participants, tasks: number): Page => ({
  title: plan.title,
  blocks: [
    blankTable(['Date', 'Place'], 1),
    `You check ${tasks} things, one on each page: the first before the day, and the last after it. The program checks everything else, and records it in the transcript. Everyone needs this script on paper.`,
    { heading: 'Who is here' },
    {
      list: ROLES.map(
        ([role, work]) =>
          `${withRole(participants, role)
            .map(({ name }) => name)
            .join(', ')}: ${work}`,
      ),
    },
    { heading: 'How it goes' },
    'On the day, the operator starts the program with a new FOLDER, and everyone turns to number 2:',
    { command: `run ${planArguments(plan)} --dir FOLDER` },
    { list: RULES },
    { heading: 'How long it takes' },
    durationAdvice(plan, participants),
  ],
});

const ROLES = [
  ['operator', 'the operator types and reads aloud, and does only what this script says.'],
  [
    'observer',
    'observers look and compare, and sign that it was so. If you are unsure, say so. There is no hurry.',
  ],
  [
    'custodian',
    'custodians keep cards, and show them to nobody. The cards hold shares of the PINs that open the tokens in the HSMs.',
  ],
] as const;

const RULES = [
  'Each question names who answers it. That person looks, and says "yes", "no" or "exception". The operator types the answer. Between questions, wait: the program does the other steps by itself.',
  'If anything differs from this script, say "exception": a misheard word, a person who leaves, a light that goes out. The program records who answers for it and what happened. Write the same on the last page.',
  'The program stops after "no", and if a check of its own fails. To continue, run the same command again, and give the reason as an exception. It does nothing twice.',
];

const HAND_OUT =
  'Custodians: a medium or a printer for your cards that nobody else reads. If the parameters name your age recipient, bring its identity too.';
const BRING =
  'Custodians: your cards from the ceremony that the parameters name, and your age identity if they are encrypted.';

const asksForDeliveryNotes = ({ steps }: Plan<never>): boolean =>
  steps.some(({ confirm = [] }) => confirm.some(({ statement }) => statement.includes(DELIVERY_NOTE)));

const agreementPage = (plan: Plan<never>, warnings: readonly string[]): Page => ({
  title: 'Before the day: agree on the parameters',
  blocks: [
    'Everyone reads parameters.json. It says who takes part, how many custodians open a token, and what the ceremony does. The program cannot know whether you want that. If you do not, say so now.',
    ...warnings.map((warning) => `Before you begin: ${warning}`),
    'The operator reads what the program will do with them, and lets it try that without people and HSMs:',
    { command: `dry-run ${planArguments(plan)}` },
    { command: `rehearse ${planArguments(plan)}` },
    { heading: 'What to bring' },
    {
      list: [
        'Operator and observers: the file of your key that the parameters name, on a medium of your own.',
        ...(asksForDeliveryNotes(plan) ? ['Operator: the delivery notes of the HSMs.'] : []),
        ...(plan.steps.some(({ id }) => id === HANDOVER) ? [HAND_OUT] : []),
        ...(plan.steps.some(({ id }) => id === UNLOCKED) ? [BRING] : []),
        'Observers: the 24 words of the program, on paper. Get them from the same release on a machine of your own:',
      ],
    },
    { command: 'words' },
  ],
});

const signaturePage = (participants: Participants): Page => ({
  title: 'Sign the transcript',
  blocks: [
    'The operator and the observers sign the end of the transcript with Enter. The program then shows its digest as 24 words. Everyone writes them down, six in a row:',
    { heads: ['Words'], rows: [['1'], ['7'], ['13'], ['19']] },
    'Everyone signs here by hand, and takes a copy of FOLDER/transcript.jsonl home.',
    {
      heads: ['Name', 'Role', 'Signature'],
      rows: allParticipants(participants).map(({ name, role }) => [name, role, '']),
    },
  ],
});

const VERIFICATION_PAGE: Page = {
  title: 'After the day: verify your copy',
  blocks: [
    'Everyone runs this on a machine of their own:',
    { command: 'verify --transcript transcript.jsonl' },
    "It repeats the program's checks. It must say that the transcript is intact, show the 24 words that you wrote on the page before, and list the signers with the keys that you know.",
    'If it does not, tell everyone who was there. Nobody may use the results until that is explained.',
  ],
};

const backPage = ({ nextSteps = [] }: Plan<never>): Page => ({
  title: 'Exceptions and results',
  blocks: [
    blankTable(['Time and step', 'What happened', 'Who answers for it'], 8),
    { heading: 'What the operator does with the results' },
    { list: ['Publish the transcript. Nothing in it is secret.', ...nextSteps] },
  ],
});

/** Estimated durations. They have not been measured with real people and HSMs. */
const SECONDS = {
  statement: 15,
  words: 60,
  signature: 15,
  cardsTaken: 180,
  cardsBrought: 60,
  cardTyped: 120,
  step: 5,
} as const;
const ROUND_MINUTES = 5;

const cardsHeld = ({ parameters }: Plan<never>): string =>
  'roles' in propertiesOf(parameters['custody']) ? 'one card for each role' : 'two cards for each token';

/** Returns the script's advice on how much time to allow, and how reliable the estimate is. */
const durationAdvice = (plan: Plan<never>, participants: Participants): string =>
  `Allow ${minutesFor(plan, participants)} minutes in the room, and ${SECONDS.cardTyped / 60} more for each card that is typed by hand. A custodian has ${cardsHeld(plan)}. This is an estimate: ${SECONDS.statement} seconds for each answer, ${SECONDS.words} for reading 24 words, and ${SECONDS.cardsTaken} for each custodian who takes cards. It is not based on measurements.`;

function minutesFor({ steps }: Plan<never>, participants: Participants): number {
  const signing = SECONDS.signature * signersOf(participants).length;
  let seconds = signing + SECONDS.words;
  for (const { id, role, confirm = [], readAloud = [], sign } of steps) {
    const confirmations = confirm.reduce((sum, { by }) => sum + withRole(participants, by).length, 0);
    const cards =
      role === 'custodian'
        ? participants.custodians.length * (id === HANDOVER ? SECONDS.cardsTaken : SECONDS.cardsBrought)
        : 0;
    seconds +=
      SECONDS.step +
      SECONDS.statement * confirmations +
      SECONDS.words * readAloud.length +
      cards +
      (sign ? signing : 0);
  }
  return Math.ceil(seconds / 60 / ROUND_MINUTES) * ROUND_MINUTES;
}
