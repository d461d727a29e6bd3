/** Problems that make a token unfit for a ceremony, as far as they show without a login. */
import { HsmError, Module, P11, type TokenInfo, unpadded } from '../../pkcs11/binding/pkcs11.ts';
import { chooseProfile, describeMissing } from '../../pkcs11/capabilities/probe.ts';
import { listsEd25519 } from '../../pkcs11/keys/ed25519.ts';
import { findOrEmpty, isInitialised } from '../init-token.ts';
import type { SlotConfig } from '../slot.ts';
import { whyPinIsIgnored } from './login.ts';

export interface SlotProblems {
  readonly ignoresPin: string | undefined;
  /** The labels of the other tokens with a PIN that the module shows. */
  readonly labels: readonly string[];
  /** Names the mechanisms that a node needs and the token does not list. */
  readonly unfitForNode?: string | undefined;
  readonly lacksEd25519?: boolean;
}

const hasPin = (info: TokenInfo): boolean =>
  isInitialised(info) && (info.flags & P11.CKF_LOGIN_REQUIRED) !== 0;

export function findSlotProblems(config: SlotConfig & { readonly profile?: string }): SlotProblems {
  const module = new Module(config.module, config.initString);
  const { slot, info } = findOrEmpty(module, config);
  const ignoresPin = whyPinIsIgnored(info);
  const labels = module
    .readSlots()
    .tokens.filter((other) => !other.slot.equals(slot) && hasPin(other.info))
    .map((token) => unpadded(token.info.label));
  let mechanisms: ReadonlySet<number> = new Set();
  try {
    mechanisms = module.mechanisms(slot);
  } catch (error) {
    if (!(error instanceof HsmError)) throw error;
  }
  // A token may list its mechanisms only once it is initialised.
  if (mechanisms.size === 0) return { ignoresPin, labels };
  return {
    ignoresPin,
    labels,
    unfitForNode: describeMissing(mechanisms, chooseProfile(info, config.profile)),
    lacksEd25519: !listsEd25519(mechanisms),
  };
}
