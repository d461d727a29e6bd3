/** Generates what people and operators do. Any list of steps is a story, so that failures shrink. */
import fc from 'fast-check';
import { PARTS } from './model.ts';

const ACTIONS = [
  ...PARTS,
  'rotate',
  'delete',
  'delete with an old key',
  'recover',
  'mistype',
  'recoverWithCode',
  'status',
  'resume',
  'startOver',
  'finishStartOver',
  'cancel',
] as const;
export type Action = (typeof ACTIONS)[number];

const EVENTS = [
  'four days',
  'outage',
  'heal',
  'copy disk',
  'old disk',
  'takeover',
  'readmission',
  'return',
] as const;

export interface UserStep {
  readonly user: string;
  readonly device: 'phone' | 'tablet' | 'new';
  readonly action: Action;
  /** So many messages arrive, requests and replies in turn. They count from the first votes if `afterVotes`. */
  readonly cut?: { readonly messages: number; readonly afterVotes: boolean } | undefined;
}

export interface FleetStep {
  readonly event: (typeof EVENTS)[number] | 'snapshot' | 'restore' | 'restore without a site';
  readonly site: number;
}

export type Step = UserStep | FleetStep;

const cut = fc.oneof(
  fc.record({ messages: fc.nat(40), afterVotes: fc.constant(false) }),
  fc.record({ messages: fc.nat(5), afterVotes: fc.constant(true) }),
);
const userStep: fc.Arbitrary<UserStep> = fc.record({
  user: fc.constantFrom('ada', 'bob'),
  device: fc.constantFrom('phone', 'tablet', 'new'),
  action: fc.constantFrom<Action>('passcode', 'passcode', 'recover', ...ACTIONS),
  cut: fc.option(cut, { nil: undefined, freq: 2 }),
});
const fleetStep = (...events: FleetStep['event'][]): fc.Arbitrary<FleetStep> =>
  fc.record({ event: fc.constantFrom(...events), site: fc.nat(4) });

const steps = fc.array(
  fc.oneof(
    { weight: 3, arbitrary: userStep },
    { weight: 1, arbitrary: fleetStep('four days', 'four days', ...EVENTS) },
  ),
  { maxLength: 30, size: 'max' },
);

export const story: fc.Arbitrary<Step[]> = fc
  .tuple(steps, fleetStep('snapshot'), steps, fleetStep('restore', 'restore without a site'), steps, steps)
  .map((parts) => parts.flat());
