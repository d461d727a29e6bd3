/**
 * The first and last steps of every ceremony with people, and the steps that make its tokens and their PINs.
 */
import { fail, toId } from '#protocol/base';
import { HANDOVER } from '../cards/custody.ts';
import { type AttendedParameters, custodiansOf } from '../participants.ts';
import type { Condition, Confirmation, Fact, Facts, Step } from '../plan.ts';
import type { NamedToken } from '../plans/kind.ts';
import { programDigest } from '../run/program-digest.ts';
import type { CeremonyWorkspace } from '../run/workspace.ts';
import { requireToken, type TokenWorkspace, tokenStepId } from './create-key.ts';
import { isEmpty, opensShares } from './node-token.ts';

export const OPENING = 'room/opening';
const CLOSING = 'room/closing';
export const CUSTODY_PROOF = 'custody/proof';
export const UNLOCKED = 'custody/unlocked';
export const HSM_TOPIC = 'look at each HSM';
export const DELIVERY_NOTE = 'delivery note';
export const inspectStepId = (token: string): string => `${token}/fresh`;

type AttendedStep = Step<CeremonyWorkspace>;

/**
 * Builds the step that opens a ceremony.
 * @param tokens the ceremony's tokens. If all are SoftHSM tokens, observers do not confirm that nobody was alone
 *   with the machine, because such tokens stay on it between ceremonies.
 */
export function openingStep(
  { ceremony, network, attendance, custody }: AttendedParameters,
  tokens: readonly NamedToken[] = [],
): AttendedStep {
  const isOnSoftHsm =
    tokens.length > 0 && tokens.every(({ token }) => 'softhsm' in token && !token.appliance);
  const guarded = isOnSoftHsm ? '' : ', and nobody was alone with it since it was installed';
  const present = attendance
    ? `the operator, the observers and at least ${custody.threshold} of the custodians are`
    : 'everyone who is named is';
  const connected =
    network === undefined ? 'on no network' : `connected to ${network}, and to no other network`;
  return {
    id: OPENING,
    role: 'observer',
    title: `open the ceremony "${ceremony}"`,
    dependsOn: [],
    confirm: [
      {
        topic: 'see who is in the room',
        by: 'observer',
        statement: `${present} in this room, each under one name, nobody else is, and the door is closed`,
      },
      {
        topic: 'look at the machine',
        by: 'observer',
        statement: `this machine is ${connected}, nothing is plugged into it but screen, keyboard, HSMs and what holds people's keys and cards${guarded}`,
      },
    ],
    readBack: async () => ({
      program: programDigest(),
      node: process.version,
      platform: `${process.platform} ${process.arch}`,
    }),
    postconditions: [
      {
        must: 'the transcript names the program that performs this ceremony by its digest',
        holds: ({ program }) => /^[0-9a-f]{64}$/.test(String(program)),
      },
    ],
    readAloud: [
      {
        topic: 'compare the program',
        what: 'the digest of the program',
        onPaper: true,
        digest: ({ program }) => toId(String(program)),
      },
    ],
    sign: true,
  };
}

const HAVE_CARDS: Confirmation = {
  topic: 'see that you have your cards',
  by: 'custodian',
  statement: 'I have my cards, and nobody else has seen them',
};

/**
 * Builds the step that closes a ceremony.
 * @param last the steps that must be done before
 */
export function closingStep(
  last: readonly string[],
  {
    attendance,
    checklists,
  }: Pick<AttendedParameters, 'attendance'> & { readonly checklists?: true | undefined } = {},
): AttendedStep {
  return {
    id: CLOSING,
    role: 'observer',
    title: 'close the ceremony',
    dependsOn: last,
    confirm: [
      ...(attendance ? [] : [HAVE_CARDS]),
      {
        topic: 'compare the exceptions',
        by: 'observer',
        statement:
          'every difference from the script is on record as an exception, and the notes on paper say the same',
        shows: (_facts, exceptions) =>
          [`exceptions on record: ${exceptions.length}`, ...exceptions].join('\n  '),
        ...(checklists && { isLast: true }),
      },
    ],
    readBack: async (workspace) => ({ cardsLeft: workspace.cardsLeft() }),
    postconditions: [
      {
        must: 'no card is left here in the clear',
        holds: ({ cardsLeft }) => Array.isArray(cardsLeft) && cardsLeft.length === 0,
      },
    ],
  };
}

/** Makes PINs for tokens that do not exist yet. */
export function handoverStep(
  { custody: { threshold, custodians } }: AttendedParameters,
  tokens: readonly string[],
): AttendedStep {
  return {
    id: HANDOVER,
    role: 'custodian',
    title: `make ${2 * tokens.length} PINs, split each among the custodians of its token, and hand out the cards`,
    instructions: `Each of ${tokens.join(', ')} has two PINs, one for the user and one for the security officer. Any ${threshold} custodians of a token can restore its PINs. Each custodian in turn gets the path of a file with their cards, prints or copies the file in a second terminal, and says yes. They then read their copy back: they type or scan it, or give its path. Only then does the program remove the file, unless it is encrypted.`,
    dependsOn: [OPENING],
    creates: tokens.map((token) => `${token}: PINs`),
    confirm: [
      {
        topic: 'hand out the cards unseen',
        by: 'observer',
        statement: 'no camera sees what custodians are handed, and no custodian sees the cards of another',
      },
    ],
    execute: async (workspace) => workspace.custody.distribute(await workspace.unchangeablePins()),
    readBack: async (workspace) => workspace.custody.distribution(),
    postconditions: [
      {
        must: `every PIN was split so that it takes ${threshold} custodians to restore it`,
        holds: (facts) =>
          facts['threshold'] === threshold && tokens.every((token) => hasSplittings(facts, token)),
      },
      {
        must: 'every custodian took their cards, encrypted to them or printed',
        holds: ({ taken }) =>
          custodians.every(({ name, recipient }) =>
            receivedCards((taken as Facts)[name] as Facts | undefined, recipient),
          ),
      },
    ],
  };
}

function hasSplittings({ splittings }: Facts, token: string): boolean {
  return ['user', 'security officer'].every((pin) =>
    /^[0-9a-f]{8}$/.test(String((splittings as Facts)[`${token} ${pin}`])),
  );
}

function receivedCards(taken: Facts | undefined, recipient: string | undefined): boolean {
  // Handle a custodian who got only cards for roles. One who already has them from an earlier ceremony takes
  // none.
  if (taken?.['roles'] !== undefined && taken['digest'] === undefined)
    return Object.values(taken['roles'] as Record<string, Facts>).every((handout) =>
      receivedCards(handout, recipient),
    );
  return (
    taken !== undefined &&
    (recipient === undefined ? taken['printed'] === true : taken['recipient'] === recipient)
  );
}

/**
 * Builds the steps that make a token: they check that it was never initialised, and then initialise it with PINs
 * that no single person knows.
 * @param forNode whether the token must decrypt shares; otherwise it only signs
 * @param isSoftHsm whether it is a SoftHSM token, so that there is no device to inspect
 */
export function initialiseTokenSteps(token: string, forNode: boolean, isSoftHsm: boolean): AttendedStep[] {
  return [
    {
      id: inspectStepId(token),
      role: 'observer',
      title: `look at the token for ${token} before anything is done to it`,
      dependsOn: [HANDOVER],
      confirm: [
        {
          topic: HSM_TOPIC,
          by: 'observer',
          statement: isSoftHsm
            ? `the program shows SoftHSM for ${token}, which is no HSM. I know that its keys will be files, which can be copied`
            : `the HSM for ${token} is the one that was delivered: the ${DELIVERY_NOTE} and the HSM have the serial number that the program shows, and the seals are whole`,
          shows: describeHsm,
        },
      ],
      readBack: (workspace) => workspace.token(token).readSlot(),
      postconditions: [
        {
          must: 'it was never initialised: nothing is in it, and nobody has a PIN of it',
          holds: ({ initialised }) => initialised === false,
        },
      ],
    },
    {
      id: tokenStepId(token),
      role: 'operator',
      title: `initialise the token of ${token}, with PINs of the custodians${forNode ? ', and probe what it can do' : ''}`,
      dependsOn: [inspectStepId(token)],
      creates: [token],
      execute: async (workspace, recorded) => {
        // Check again that the slot has the inspected HSM, because the slots may have been reordered. Another
        // token must not get the label or the security officer's PIN: too many wrong tries would erase it.
        const slot = await workspace.token(token).readSlot();
        if (!sameHsm(token).holds(slot, recorded))
          fail(
            'configuration',
            `the slot of ${token} now has another token than the one that was looked at`,
            {
              found: describeHsm(slot),
            },
          );
        if (slot['awaitsPin']) await workspace.finishInitialisation(token);
        else await workspace.initialise(token);
      },
      readBack: async (workspace) => {
        const remote = workspace.token(token);
        if (!hasPins(await remote.readSlot())) return undefined;
        return forNode ? remote.probe() : remote.describe();
      },
      postconditions: [isEmpty, sameHsm(token), ...(forNode ? [opensShares] : [])],
    },
  ];
}

export const hasPins = ({ initialised, awaitsPin }: Facts): boolean => initialised === true && !awaitsPin;

/** Describes the inspected HSM, so that people can compare it with the label on the hardware. */
export function describeHsm({ manufacturer, model, serial, unknown }: Facts): string {
  const note = unknown
    ? '. This HSM is not known: without "hardware" in the parameters it counts as simulated, which clients refuse'
    : '';
  return `${manufacturer} ${model}, serial number ${serial || 'none yet, because the token is simulated'}${note}`;
}

/**
 * Builds the condition that a token is in the inspected HSM. It compares the serial number, because an update can
 * change the model and the vendor's name. A simulated token has no serial number before it is initialised, so then
 * it compares those two names.
 */
export function sameHsm(token: string): Condition {
  return {
    must: 'it is the HSM that was looked at',
    holds: ({ model, manufacturer, serial }, recorded) => {
      const inspected = recorded.get(inspectStepId(token));
      return inspected?.['serial'] === ''
        ? inspected['model'] === model && inspected['manufacturer'] === manufacturer
        : inspected?.['serial'] === serial;
    },
  };
}

/** Proves that the cards open the tokens, before anything valuable is in them. */
export function custodyProofStep(params: AttendedParameters, tokens: readonly string[]): AttendedStep {
  const title = `prove that the cards open the tokens: any ${params.custody.threshold} custodians of each bring theirs`;
  return openWithCardsStep(CUSTODY_PROOF, params, tokens, tokens.map(tokenStepId), title);
}

/** Opens tokens of an earlier ceremony with its cards. */
export function unlockStep(params: AttendedParameters, tokens: readonly string[]): AttendedStep {
  const title = `open ${tokens.join(', ')}: ${params.custody.threshold} custodians of each bring their cards`;
  return openWithCardsStep(UNLOCKED, params, tokens, [OPENING], title);
}

function openWithCardsStep(
  id: string,
  params: AttendedParameters,
  tokens: readonly string[],
  dependsOn: readonly string[],
  title: string,
): AttendedStep {
  const { threshold } = params.custody;
  const enough = (brought: readonly Fact[], token: string): boolean =>
    custodiansOf(params, token).filter(({ name }) => brought.includes(name)).length >= threshold;
  return {
    id,
    role: 'custodian',
    title,
    instructions:
      'Custodians come to the keyboard in turn, until the program has enough cards. Each gives the path of the file with their cards, and of the age identity that opens it if it is encrypted. Or they answer "type", and type or scan the codes, which the screen does not show.',
    dependsOn: dependsOn,
    readBack: (workspace) => workspace.unlockWithCards(tokens),
    postconditions: [
      {
        must: `${threshold} custodians of each token brought cards`,
        holds: ({ brought }) => Array.isArray(brought) && tokens.every((token) => enough(brought, token)),
      },
      {
        must: 'every token accepted the PIN from the cards',
        holds: ({ opened }) => JSON.stringify(opened) === JSON.stringify(tokens),
      },
    ],
  };
}

/** Identifies a token that was not made in this ceremony. */
export function identifyTokenStep(token: string): Step<TokenWorkspace> {
  return {
    id: tokenStepId(token),
    role: 'observer',
    title: `identify the HSM of ${token}`,
    dependsOn: [UNLOCKED],
    readBack: (workspace) => requireToken(workspace, token).describe(),
    postconditions: [
      {
        must: 'the HSM names its make and its serial number',
        holds: ({ model, serial }) => Boolean(model) && Boolean(serial),
      },
    ],
  };
}
