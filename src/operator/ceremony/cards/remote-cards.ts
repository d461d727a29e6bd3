/**
 * Collects the shares of a token's PIN from custodians who log in to the ceremony's machine, as they do to
 * unlock a node.
 */
import { openUnlockSocket, type PinId, ShareCollector, type UnlockState } from '#hsm/config';
import type { HoldfastError, Secret } from '#protocol/base';

/**
 * Collects shares at a socket until there are enough to restore the PIN.
 * @param custodians in the order of their shares. A typed code has no name, so its index identifies its owner.
 * @returns the PIN, and the custodians whose shares were used
 */
export async function collectRemotely(
  wanted: PinId,
  custodians: readonly string[],
  socket: string,
  print: (text: string) => void,
): Promise<{ pin: Secret<string>; names: string[] }> {
  const collector = new ShareCollector(wanted);
  const nameOf = (index: number): string => custodians[index - 1] ?? `share ${index}`;
  const onShare = ({ given }: UnlockState, refused?: HoldfastError): void => {
    if (refused) print(`A card was refused: ${refused.message}`);
    else if (given.length > 0) print(`Given: ${given.map(({ index }) => nameOf(index)).join(', ')}`);
  };
  const unlock = await openUnlockSocket(socket, collector, onShare);
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(() => unlock.close());
  print(`Waiting for custodians. Each runs, in this folder: holdfast custodian give --socket ${socket}`);
  return { pin: await unlock.pin, names: collector.used.map(nameOf) };
}
