/**
 * Derives the fleet entry from a ceremony's parameters and from the keys that were read back from the tokens.
 * The ceremony writes it, and `holdfast ceremony verify` derives it again.
 */

import { type Id, NO_ID, toBase64url } from '#protocol/base';
import { type EntryNode, type FleetEntry, makeEntry, makeFleet, parseEntry } from '#protocol/fleet';
import type { Facts, RecordedFacts, Step } from '../plan.ts';
import type { Folder } from '../run/folder.ts';
import { tokenStepId } from './create-key.ts';
import { enrolledHost, type HostParameters } from './enrol-host.ts';
import { publicKeyOf } from './node-token.ts';

export const ENTRY_FILE = 'fleet-entry.json';

/**
 * The entry's field for an enrolled host. Clients may ignore it, and then treat the node as having no such host.
 */
export const HOST_MEMBER = 'fleets.nodes.host';

export interface EntryParameters {
  readonly namespace: string;
  readonly quorum: number;
  /** UTC, with seconds. */
  readonly validFrom: string;
  readonly validUntil: string;
  readonly measurements?: readonly { readonly digest: Id; readonly rebuild: string }[] | undefined;
  readonly nodes: readonly {
    readonly name: string;
    readonly region: string;
    readonly operator: string;
    readonly url: string;
    readonly host?: HostParameters | undefined;
  }[];
}

/**
 * Describes a token for the entry.
 * @param token what was read back when the token was initialised
 */
export function tokenKindOf(token: Facts | undefined): EntryNode['token'] {
  return {
    model: String(token?.['model']),
    class: token?.['class'] === 'device' ? 'device' : 'host',
    simulated: token?.['simulated'] === true,
  };
}

/**
 * Derives the fleet entry from what was read back.
 * @throws `malformed` if the keys or numbers make no valid fleet
 */
export function deriveEntry(
  { namespace, quorum, validFrom, validUntil, measurements = [], nodes }: EntryParameters,
  recorded: RecordedFacts,
): FleetEntry {
  const keys = nodes.map(({ name }) => ({
    identityKey: publicKeyOf(recorded, name, 'identity'),
    sealingKey: publicKeyOf(recorded, name, 'sealing'),
  }));
  const fleet = makeFleet(namespace, quorum, quorum, keys);
  return makeEntry({
    namespace,
    sequence: 1,
    previous: NO_ID,
    validFrom,
    validUntil,
    fleets: [
      {
        state: 'active',
        since: validFrom,
        id: fleet.id,
        quorum,
        threshold: quorum,
        nodes: fleet.nodes.map(({ id, identityKey, sealingKey }, i) => {
          const node = nodes[i] as EntryParameters['nodes'][number];
          const { name, region, operator, url } = node;
          const token = recorded.get(tokenStepId(name));
          const host = enrolledHost(node, recorded);
          return {
            id,
            name,
            region,
            operator,
            identityKey: toBase64url(identityKey),
            sealingKey: toBase64url(sealingKey),
            token: { ...tokenKindOf(token), ...(host?.simulated && { simulated: true }) },
            ...(host && { host }),
            ...(token?.['sealing'] !== undefined && { sealing: String(token['sealing']) }),
            url,
          };
        }),
        measurements: [...measurements],
        evidence: [],
      },
    ],
    ...(nodes.some(({ host }) => host) && { ignorable: [HOST_MEMBER] }),
  });
}

/**
 * A step that writes the entry derived from what was read back. Nobody compares or signs here: verify.ts
 * derives the entry from the transcript, whose end people sign and write down.
 */
export function writeEntryStep(
  title: string,
  dependsOn: readonly string[],
  derive: (recorded: RecordedFacts) => FleetEntry,
): Step<Folder> {
  return {
    id: 'fleet/entry',
    role: 'operator',
    title: `${title} (${ENTRY_FILE})`,
    dependsOn: dependsOn,
    creates: [ENTRY_FILE],
    execute: async (workspace, recorded) => workspace.write([ENTRY_FILE], `${derive(recorded).line}\n`),
    readBack: async (workspace) => {
      const text = workspace.read(ENTRY_FILE);
      if (text === undefined) return undefined;
      const { digest, fleets } = parseEntry(text);
      return { digest, fleets: fleets.map(({ fleet }) => fleet.id) };
    },
    postconditions: [
      {
        must: 'the entry follows from the parameters and from the keys that were read back, and every key is different',
        holds: ({ digest }, recorded) => digest === derive(recorded).digest,
      },
    ],
  };
}
