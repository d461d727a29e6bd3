/** Where a token is, and how a program gets its PIN and keeps it. Loads no addon. */

export { NEW_FLEET_NEEDED } from '../counters/first-release.ts';
export { useFilesBeside } from '../files-beside.ts';
export { foreground, tryAgain } from '../foreground.ts';
export { codeOn, ROW_LETTERS, readCard, readRow, rowCheckOf, splitRows } from '../pin/card.ts';
export { CARD_PIN_LENGTH_MAX, fitPinFormat, generatePin } from '../pin/generate.ts';
export { obtainPin, type PinOptions, readPin, readPinAtOnce } from '../pin/pin.ts';
export { hasUnrepeatablePins, inheritedPin } from '../pin/reexec.ts';
export { isWrongPin, unlessRefused } from '../pin/refused-pins.ts';
export { ShareCollector } from '../pin/share-collector.ts';
export {
  CODE_MAX,
  checkOf,
  codeFields,
  combineShares,
  FORMAT,
  isCode,
  type PinId,
  PREFIX,
  pinTagOf,
  readCode,
  SET_BYTES,
  type Share,
} from '../pin/shares.ts';
export { type PinStoreStatus, readPinStoreStatus, writePinStoreStatus } from '../pin/store-status.ts';
export {
  configuredLocation,
  labelledLocation,
  locationAt,
  ONE_SOURCE,
  oneSource,
  type PinLocation,
} from '../pin/token-config.ts';
export {
  formatLine,
  IDLE_MS,
  linesOf,
  type PinProtection,
  pinProtection,
  readLine,
  refusal,
  type UnlockState,
  unlockState,
} from '../pin/unlock-messages.ts';
export { openUnlockSocket } from '../pin/unlock-socket.ts';
export { timeoutEnvironment, timeoutSeconds } from '../pkcs11/isolation/time-limit.ts';
export { CODE_KEY, type KeyKind, type KeySpec, NODE_KEYS, type NodeRole } from '../pkcs11/keys/roles.ts';
export { type RestartReason, whenRestartNeeded } from '../pkcs11/pool/restart.ts';
export { tokensFolder } from '../pkcs11/softhsm/softhsm-access.ts';
export {
  type ApplianceLocation,
  adoptedPinFile,
  applianceLocation,
  hsmLocation,
  location,
  moduleEnvironment,
  type PinFormat,
  resolveLocation,
  SOFTHSM_MODULE,
  type TokenLocation,
  useSoftHsmBeside,
  VENDORS_BYTES_MAX,
} from '../provisioning/locations.ts';
