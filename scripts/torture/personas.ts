/**
 * The kinds of people in a torture run. Devices whose name ends with "thief" have the login, but not the key.
 */

export type Action =
  | ('recover' | 'mistype' | 'open passkey' | 'open code' | 'guess code' | 'drain')
  | ('deposit' | 'renew' | 'remove' | 'announce' | 'object' | 'move' | 'rest' | 'lurk');
/** The relative frequency of each action of a device. */
export type ActionWeights = Readonly<Partial<Record<Action, number>>>;

export interface Persona {
  readonly devices: Readonly<Record<string, ActionWeights>>;
  /** If set, it is so short that what a thief announces becomes active during a run. */
  readonly coolingOffSeconds?: number;
  /** How many passcodes the greedy thief guesses to their end when everything has healed. */
  readonly drains?: number;
}

/** This thief has tampered with the client (greedy-thief.ts). */
export const GREEDY = 'greedy thief';

const OWNER = { recover: 6, mistype: 2, deposit: 2, object: 2, 'open passkey': 2, 'open code': 1.5 } as const;
/**
 * Only people whose login nobody else has delete their key: an empty account goes to whoever registers first.
 */
const ALONE = { ...OWNER, remove: 0.5 } as const;

export const PERSONAS: readonly Persona[] = [
  {
    devices: {
      phone: OWNER,
      laptop: OWNER,
      thief: { mistype: 3, 'guess code': 1, announce: 2, remove: 0.5 },
    },
  },
  { devices: { phone: { ...ALONE, move: 1 }, laptop: ALONE } },
  // This owner never types the passcode, so only a new deposit gives the thieves new guesses.
  {
    devices: {
      phone: { rest: 60, renew: 20, deposit: 1 },
      [GREEDY]: { drain: 1 },
      thief: { mistype: 1, rest: 1 },
    },
    drains: 2,
  },
  // This owner often objects too late, and takes the account back with the owner key that the passkey names.
  // A thief who lurks hears of a cancellation only after the waiting time, when the nodes would vote without
  // it.
  {
    devices: {
      phone: { rest: 12, object: 1.5, recover: 2, deposit: 0.7 },
      thief: { announce: 4, remove: 2, lurk: 1 },
    },
    coolingOffSeconds: 10,
  },
];

export const isThiefs = (device: string): boolean => device.endsWith('thief');
