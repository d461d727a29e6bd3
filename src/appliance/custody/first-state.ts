/**
 * Makes the PINs and the disk key when an appliance takes an HSM token into TPM custody. Pure, given the source of
 * randomness.
 */
import { generatePin } from '#hsm/config';
import { fail, type Random, toHex } from '#protocol/base';
import * as v from '#protocol/schema';
import { NO_ANCHOR } from '../agent/anchor.ts';
import { bindingSchema } from './sealed-policy.ts';
import { type CustodyState, type Slot, slotSchema } from './state.ts';

export const takingSchema = v.renamed(
  { terms: 'binding' },
  v.strictObject({
    slot: slotSchema,
    /** The PINs of a token that is not blank. */
    old: v.optional(v.strictObject({ user: v.string(), officer: v.optional(v.string()) })),
    /**
     * The fleet and policy to bind to. Only set in a handover, which takes over a token that already has its keys.
     */
    terms: v.optional(bindingSchema),
  }),
);
export type Taking = v.Output<typeof takingSchema>;

export interface NewToken extends Taking {
  readonly approval: string;
  /** Whether the HSM has C_SetPIN. */
  readonly changesPins: boolean;
  readonly random: Random;
}

/** The minimum entropy of a PIN. A weaker one can be guessed if the HSM has no lockout. */
const PIN_BITS_MIN = 64;
/**
 * The minimum alphabet size. A long PIN from a small alphabet is weak in an HSM that reads only a PIN's beginning.
 */
const CHARACTERS_MIN = 10;
/** The size of the keys for AES-256-XTS and HMAC-SHA-256 together. */
const DISK_KEY_BYTES = 96;

/**
 * Removes duplicates from the PIN's alphabet. The operator chooses it, and could make the PIN predictable by
 * repeating one character many times.
 */
function pinFormatOf({ storage, pins }: Slot): Slot['pins'] {
  if (storage === 'disk' || pins === undefined) return undefined;
  return { length: pins.length, characters: [...new Set(pins.characters)].join('') };
}

function isGuessable({ length, characters }: NonNullable<Slot['pins']>): boolean {
  return characters.length < CHARACTERS_MIN || length * Math.log2(characters.length) < PIN_BITS_MIN;
}

export function firstState({ slot, old, binding, approval, changesPins, random }: NewToken): CustodyState {
  if (slot.storage === 'disk' && old) fail('not-allowed', 'a token on the disk is always made here');
  const format = pinFormatOf(slot);
  const kept = changesPins ? undefined : old;
  const residualAccess: CustodyState['waysBack'] = [];
  if (kept || (format && isGuessable(format))) residualAccess.push('pin');
  if (kept || (old && old.officer === undefined)) residualAccess.push('officer');
  return {
    slot,
    pin: kept ? kept.user : generatePin(random, format),
    diskKey: toHex(random(DISK_KEY_BYTES)),
    approval,
    pending: { old: kept ? { user: kept.user } : old, terms: binding, officer: generatePin(random, format) },
    isOwn: true,
    isHandedOver: old !== undefined,
    waysBack: residualAccess,
    counters: NO_ANCHOR,
  };
}
