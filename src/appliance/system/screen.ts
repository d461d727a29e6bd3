/** The status text on an appliance's screen or remote console. Pure. */
import type { NetworkInterfaceInfo } from 'node:os';
import type { Agent } from '../agent/agent.ts';
import { PORTS } from '../image/image.ts';

type Status = Pick<Agent['status'], 'image' | 'serial' | 'state' | 'problem' | 'custody'>;

const STATES: Readonly<Record<Status['state'], string>> = {
  unconfigured: 'blank, waiting for a ceremony or for its settings',
  custodians: 'waiting for custodians',
  starting: 'starting its node',
  running: 'running its node',
  lost: 'cannot open its token; do not overwrite this disk',
};

/** @returns the screen's lines, which contain no text from the operator or the disk */
export function screenLines(
  { image, serial, state, problem, custody }: Status,
  cards: NodeJS.Dict<readonly Pick<NetworkInterfaceInfo, 'address' | 'internal' | 'mac'>[]>,
): string[] {
  const addresses = Object.entries(cards).flatMap(([card, all = []]) =>
    all
      .filter(({ internal, address }) => !internal && !address.startsWith('fe80:'))
      .map(({ address, mac }) => `${address}, port ${PORTS.agent} (${card}, ${mac})`),
  );
  if (addresses.length === 0) addresses.push('none yet: check the cable and DHCP');
  const isIdle = state === 'unconfigured' && custody !== undefined;
  const description = isIdle ? 'in TPM custody, without a running node' : STATES[state];
  return [
    `Holdfast appliance, image ${serial}`,
    image,
    `State: ${description}${problem ? ` (${problem.cause})` : ''}`,
    ...addresses.map((address) => `Address: ${address}`),
  ];
}
