/** The ceremony steps that need no user login: reading a token's information, and initialising the token. */
import { fail, type Secret } from '#protocol/base';
import { findToken } from '../pkcs11/binding/find.ts';
import { type CallHook, Module, modelOf, type TokenInfo, unpadded } from '../pkcs11/binding/pkcs11.ts';
import type { TokenConfig } from '../pkcs11/token.ts';
import { awaitsPin, findOrEmpty, initToken, isInitialised, setFirstPin } from './init-token.ts';

/** Names a token that exists, or the slot where a new one is created. */
export interface SlotConfig extends Pick<TokenConfig, 'module' | 'label' | 'serial' | 'initString'> {
  /** CK_SLOT_ID of an uninitialised token. By default the only one. */
  readonly slot?: number;
}

/** The token information that is available without a login. */
export interface SlotFacts {
  readonly initialised: boolean;
  /** Empty if the token was never initialised. */
  readonly label: string;
  readonly manufacturer: string;
  readonly model: string;
  readonly serial: string;
  readonly firmware: string;
  /** The shortest and the longest PIN, as far as the token states them. */
  readonly pinLengths: readonly [number, number];
  /** Set if the token's initialisation was interrupted, or its PIN has expired. */
  readonly awaitsPin?: true;
}

/** Reads the token information that needs no login. @throws `token-unavailable`, `configuration` */
export function readSlotInfo(
  { module: path, label, serial, slot: number, initString }: SlotConfig,
  hook?: CallHook,
): SlotFacts {
  const { info } = findOrEmpty(new Module(path, initString, hook), { label, serial, slot: number });
  return {
    initialised: isInitialised(info),
    label: unpadded(info.label),
    manufacturer: unpadded(info.manufacturerID),
    model: modelOf(info),
    serial: unpadded(info.serialNumber),
    firmware: `${info.firmwareVersion.major}.${info.firmwareVersion.minor}`,
    pinLengths: pinLengthsOf(info),
    ...(awaitsPin(info) && { awaitsPin: true }),
  };
}

const PIN_LENGTH_MAX = 255;

/**
 * Returns the shortest and the longest PIN length. Tokens without a limit state 0, or
 * CK_UNAVAILABLE_INFORMATION.
 */
function pinLengthsOf({ minPinLen, maxPinLen }: TokenInfo): [number, number] {
  const longest = maxPinLen > 0 && maxPinLen < PIN_LENGTH_MAX ? maxPinLen : PIN_LENGTH_MAX;
  return [minPinLen > 0 && minPinLen <= longest ? minPinLen : 0, longest];
}

/**
 * Gives the token its label and PINs. @throws `configuration` if it was initialised before; its contents stay
 */
export function initialiseToken(
  { module: path, label, slot: number, initString }: SlotConfig,
  soPin: Secret<string>,
  pin: Secret<string>,
  hook?: CallHook,
): void {
  const module = new Module(path, initString, hook);
  const { slot, info } = findOrEmpty(module, { label, slot: number });
  if (isInitialised(info))
    fail(
      'configuration',
      "the token was initialised before this ceremony: reset it with its vendor's tools, in front of everyone, and begin again",
      {
        label,
        serial: unpadded(info.serialNumber),
      },
    );
  initToken(module, slot, label, soPin, pin);
}

/**
 * Completes an interrupted initialisation. It needs the security officer's PIN that the initialisation set.
 */
export function finishInitialisation(
  { module: path, label, serial, initString }: SlotConfig,
  soPin: Secret<string>,
  pin: Secret<string>,
  hook?: CallHook,
): void {
  const module = new Module(path, initString, hook);
  setFirstPin(module, findToken(module, { label, serial }).slot, soPin, pin);
}
