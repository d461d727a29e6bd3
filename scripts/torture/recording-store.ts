/**
 * Notes what a device sends about its passcode: each guess with its number, and each registration with its
 * digest. A client saves both before it sends them, so its pending operations show them, also if the device never hears an
 * answer.
 */
import type { Id, PendingStore } from '../../src/client/index.ts';
import { memoryPendingStore } from '../../src/client/vault/device-state/pending-store.ts';
import { equalBytes } from '../../src/protocol/base/bytes.ts';
import { decodeMessage } from '../../src/protocol/statements/message.ts';
import type { Line } from './history.ts';

/** @param isNoted tells the slot of the passcode from those of passkeys */
export function recordingStore(isNoted: (slot: Id) => boolean, note: (line: Line) => void): PendingStore {
  const pendingStore = memoryPendingStore();
  return {
    load: pendingStore.load,
    save: async (slot, memo) => {
      const before = await pendingStore.load(slot);
      await pendingStore.save(slot, memo);
      if (!isNoted(slot)) return;
      const { attempt: guess, deposit } = memo;
      if (guess && !(before.attempt && equalBytes(before.attempt.element, guess.element))) {
        note({ line: 'guess', generation: guess.generation, attempt: guess.attempt });
      }
      if (deposit === undefined) return;
      const { generation, digest } = decodeMessage('unlock/activate', deposit.activation.bytes);
      const isNew = !(before.deposit && equalBytes(before.deposit.registration, deposit.registration));
      if (isNew) note({ line: 'register', generation, digest });
      if (deposit.votes && !before.deposit?.votes) note({ line: 'voted', generation, digest });
    },
  };
}
