/** Re-exports the actions of an account with `remote`. */
export { deposit } from './deposit.ts';
export { replaceWithPrintedKey, setUpWithPrintedKey } from './new-key.ts';
export { addPasskey, removePasskey } from './passkeys.ts';
export { requestStartOver, setUpInFleet, withdrawStartOver } from './start-over.ts';
export { turnOff } from './turn-off.ts';
export { unlock, unlockDuringOutage } from './unlock.ts';
