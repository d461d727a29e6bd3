/**
 * Drafts the next fleet entry from the last one and the wanted changes. It is pure, so a command can show the
 * entry before anybody signs it. Fleets come from the ceremonies' transcripts, states from the last entry and
 * the wanted change, and sequence and previous digest from the log. It refuses what the witness would refuse
 * (docs/spec/transparency.md, "admission policy").
 */

import { DAY_MS, fail, HOUR_MS, type Id, isoSeconds, NO_ID } from '#protocol/base';
import {
  type FleetEntry,
  type FleetInput,
  makeEntry,
  type PublishedSuccession,
  type Restored,
  requireKnown,
} from '#protocol/fleet';
import { forEarlierReleases, withTakeover } from '#protocol/publishing';
import { incarnationInForce } from '#protocol/spares';
import { isSameRestore } from '#transparency/admission';
import { HOST_MEMBER } from '../ceremony/steps/fleet-entry.ts';
import { VALID_DAYS_MAX } from '../config.ts';

/** How far a new entry is backdated, for clients whose clocks are slow. */
const BACKDATED_MS = HOUR_MS;

/** A fleet from its transcript, with its published evidence. */
export type PlannedFleet = Omit<FleetInput, 'state' | 'since'> & { readonly wantedState?: Change['to'] };

/**
 * Returns the fleet with new URLs.
 * @param urls by node name
 */
export function withUrls<T extends Pick<FleetInput, 'nodes'>>(
  fleet: T,
  urls: Readonly<Record<string, string>>,
): T {
  const moved = new Map(Object.entries(urls));
  return { ...fleet, nodes: fleet.nodes.map((node) => ({ ...node, url: moved.get(node.name) ?? node.url })) };
}

/**
 * The entry's field for weights, which clients of older releases may ignore. They then register with the
 * first active fleet, which is harmless.
 */
const WEIGHT = 'fleets.weight';
/**
 * The entry's field for successions, which clients of older releases may ignore. They then treat a replaced
 * node as absent.
 */
const SUCCESSIONS = 'fleets.successions';

/**
 * Merges the successions from a fleet's ceremonies. Each lists all tokens of its node so far, and the token that
 * its ceremony destroyed.
 * @param retired the proofs of hosts that destroyed their tokens themselves
 */
export function mergeSuccessions(
  { nodes }: Pick<FleetInput, 'nodes'>,
  ceremonies: readonly PublishedSuccession[],
  retired: readonly { node: Id; incarnation: number; signature: string }[] = [],
): Pick<FleetInput, 'successions'> {
  const successions = nodes.flatMap(({ id }): PublishedSuccession[] => {
    const own = ceremonies
      .filter(({ node }) => node === id)
      .sort(
        (a, b) =>
          a.tokens.length - b.tokens.length ||
          incarnationInForce(a) - incarnationInForce(b) ||
          (a.withdrawn?.length ?? 0) - (b.withdrawn?.length ?? 0),
      );
    const destroyed = [
      ...own.flatMap((ceremony) => ceremony.destroyed ?? []),
      ...retired.flatMap(({ node, ...proof }) => (node === id ? proof : [])),
    ].sort((a, b) => a.incarnation - b.incarnation);
    const last = own.at(-1);
    return last ? [{ ...last, ...(destroyed.length > 0 && { destroyed }) }] : [];
  });
  return successions.length > 0 ? { successions } : {};
}

export interface Change {
  readonly fleet: Id;
  readonly to: 'retiring' | 'retired';
}

export interface DraftOptions {
  readonly namespace: string;
  readonly fleets: readonly PlannedFleet[];
  readonly change?: Change | undefined;
  /** `without`: further nodes that will not sign. `counting`: absent nodes that will sign again. */
  readonly without?: readonly Id[] | undefined;
  readonly counting?: readonly Id[] | undefined;
  /**
   * Nodes that are readmitted (docs/spec/protocol.md, "Readmission"). A fleet that contains none of them keeps its
   * current readmission.
   */
  readonly readmit?: readonly Id[] | undefined;
  /** The fleets whose readmission ends. */
  readonly endReadmission?: readonly Id[] | undefined;
  /** A restore from a snapshot, which readmits all nodes of its fleet that are not absent. */
  readonly restore?: (Omit<Restored, 'entry'> & { readonly fleet: Id }) | undefined;
  readonly validDays: number;
  readonly nowMs: number;
}

/**
 * Drafts the entry that follows `last`.
 * @param last the last entry that the log admitted
 * @throws `configuration` naming the fleet, if one is missing or the change is impossible
 */
export function nextEntry(last: FleetEntry | undefined, options: DraftOptions): FleetEntry {
  const { namespace, fleets, change, validDays, nowMs } = options;
  const previous = last === undefined ? [] : fleetsOf(requireKnown(last));
  if (last !== undefined && last.namespace !== namespace)
    fail('configuration', 'the roots and the last entry have different namespaces', {
      last: last.namespace,
      now: namespace,
    });
  // If an entry dropped a fleet, clients with keys in it could not recover. The witness refuses this too.
  const dropped = previous.find(
    ({ id, state }) => state !== 'retired' && !fleets.some((fleet) => fleet.id === id),
  );
  if (dropped !== undefined)
    fail('configuration', 'fleets: a fleet that is not retired is missing: name its transcript', {
      fleet: dropped.id,
    });
  const now = isoSeconds(nowMs);
  const sequence = (last?.sequence ?? 0) + 1;
  const planned = fleets.map(({ wantedState, ...wanted }): FleetInput => {
    const lastFleet = previous.find(({ id }) => id === wanted.id);
    const fleet = withReplaceable(wanted, lastFleet);
    const { state = 'active', since = now } = lastFleet ?? {};
    const to = change?.fleet === fleet.id ? change.to : wantedState;
    if (to === 'retired' && wantedState === 'retiring')
      fail(
        'not-allowed',
        'fleets.state says that this fleet still has its keys: run "holdfast deploy retire" in its folder',
      );
    const status = to ? applyChange({ fleet: fleet.id as Id, to }, state, since, now) : { state, since };
    if (status.state === 'retired') return inOrder({ ...fleet, ...status });
    const signing = {
      ...absence(fleet, lastFleet, last, options),
      ...absentSuccessors(fleet, lastFleet, options),
    };
    return withRestore(inOrder({ ...fleet, ...status, ...signing }), last, sequence, options);
  });
  const retired = previous.filter(({ id }) => !fleets.some((fleet) => fleet.id === id));
  if (change !== undefined && !planned.some(({ id }) => id === change.fleet))
    fail('configuration', 'no transcript in the configuration belongs to this fleet', {
      fleet: change.fleet,
    });
  const spelled = planned.map((fleet) =>
    fleet.successions ? { ...fleet, successions: fleet.successions.map(forEarlierReleases) } : fleet,
  );
  const all = [...spelled, ...retired];
  const ignorable = [
    ...(all.some(({ weight }) => weight !== undefined) ? [WEIGHT] : []),
    ...(all.some(({ successions }) => successions !== undefined) ? [SUCCESSIONS] : []),
    ...(['takenOver', 'withdrawn', 'replaceable'] as const).flatMap((name) =>
      all.some(({ successions }) => successions?.some((succession) => succession[name]))
        ? `${SUCCESSIONS}.${name}`
        : [],
    ),
    ...(all.some(({ nodes }) => nodes.some(({ host }) => host)) ? [HOST_MEMBER] : []),
    // Mark these fields as ignorable. A client that ignores them trusts the fleet no more than it would
    // without them.
    ...(['custody', 'waiting', 'proposed', 'policy', 'restored'] as const).flatMap((name) =>
      all.some((item) => item[name]) ? `fleets.${name}` : [],
    ),
  ];
  return makeEntry({
    namespace,
    sequence,
    previous: last?.digest ?? NO_ID,
    validFrom: isoSeconds(nowMs - BACKDATED_MS),
    validUntil: isoSeconds(nowMs + Math.min(validDays * DAY_MS, VALID_DAYS_MAX * DAY_MS - BACKDATED_MS)),
    fleets: all,
    ...(ignorable.length > 0 && { ignorable }),
  });
}

/** Marks the spares for which a replacement is proposed as replaceable. The mark stays in later entries. */
function withReplaceable(fleet: PlannedFleet, lastFleet: FleetInput | undefined): PlannedFleet {
  const wanted =
    fleet.proposed?.flatMap((change) => (change.kind === 'spare' && change.replaces) || []) ?? [];
  const successions = fleet.successions?.map((succession) => {
    const before = lastFleet?.successions?.find(({ node }) => node === succession.node)?.replaceable ?? [];
    const added = wanted.filter((key) => key === succession.tokens.at(-1)?.sealingKey);
    const replaceable = [...new Set([...before, ...added])];
    return replaceable.length > 0 ? { ...succession, replaceable } : succession;
  });
  return successions ? { ...fleet, successions } : fleet;
}

/**
 * Decides which nodes the entry lists as absent. A node stays absent until `counting` names it. The entry repeats
 * the last entry's description of it, because an absent node cannot sign a new one.
 */
function absence(
  { nodes, successions = [] }: PlannedFleet,
  lastFleet: FleetInput | undefined,
  last: FleetEntry | undefined,
  { without = [], counting = [] }: DraftOptions,
): Pick<FleetInput, 'nodes'> & Partial<Pick<FleetInput, 'absent'>> {
  const previous = lastFleet?.absent ?? [];
  const isAbsent = (id: string) =>
    successions.some((succession) => succession.node === id && incarnationInForce(succession) > 0) ||
    (!counting.some((counted) => counted === id) &&
      [...without, ...previous.map(({ node }) => node)].includes(id as Id));
  const absentNodes = nodes.filter(({ id }) => isAbsent(id)) as (FleetInput['nodes'][number] & {
    readonly id: Id;
  })[];
  if (absentNodes.length === 0) return { nodes };
  if (lastFleet === undefined || last === undefined) {
    const lost = absentNodes.find(({ id }) => without.includes(id));
    if (lost !== undefined)
      fail('configuration', 'every node of a new fleet must sign the first entry that names it', {
        node: lost.name,
      });
    // These nodes were replaced while the fleet was pinned, so their successors sign instead.
    return { nodes, absent: absentNodes.map(({ id }) => ({ node: id, signed: NO_ID })) };
  }
  return {
    nodes: nodes.map((node) =>
      isAbsent(node.id) ? (lastFleet.nodes.find(({ id }) => id === node.id) ?? node) : node,
    ),
    absent: absentNodes.map(({ id }) => ({
      node: id,
      signed: previous.find(({ node }) => node === id)?.signed ?? last.digest,
    })),
  };
}

/**
 * Decides which successors are absent, as `absence` does for nodes. A new successor does not inherit the absence.
 */
function absentSuccessors(
  { successions }: PlannedFleet,
  lastFleet: FleetInput | undefined,
  { without = [], counting = [] }: DraftOptions,
): Pick<FleetInput, 'successions'> {
  const isAbsent = (succession: PublishedSuccession): boolean => {
    const { node } = succession;
    const active = incarnationInForce(succession);
    const before = lastFleet?.successions?.map(withTakeover).find((succession) => succession.node === node);
    const wasAbsent = before?.absent === true && incarnationInForce(before) === active;
    return active > 0 && !counting.includes(node as Id) && (wasAbsent || without.includes(node as Id));
  };
  return successions
    ? {
        successions: successions.map((succession) =>
          isAbsent(succession) ? { ...succession, absent: true } : succession,
        ),
      }
    : {};
}

/** Adds a restore to the fleet. A restore stays listed, and asking for the same one again changes nothing. */
function withRestore(
  fleet: FleetInput,
  last: FleetEntry | undefined,
  sequence: number,
  options: DraftOptions,
): FleetInput {
  const before = last?.fleets.find((candidate) => candidate.fleet.id === fleet.id)?.restored;
  const { restore } = options;
  if (restore?.fleet !== fleet.id || isSameRestore(restore, before))
    return { ...withReadmission(fleet, last, sequence, options), ...(before && { restored: before }) };
  const isPresent = (id: Id): boolean => {
    const successor = fleet.successions?.find(
      (succession) => succession.node === id && incarnationInForce(succession) > 0,
    );
    return !(successor ? successor.absent : fleet.absent?.some(({ node }) => node === id));
  };
  const readmit = fleet.nodes.map(({ id }) => id).filter(isPresent);
  return {
    ...withReadmission(fleet, last, sequence, { ...options, readmit }),
    restored: { entry: sequence, snapshot: restore.snapshot, tokens: restore.tokens },
  };
}

/**
 * Adds or ends a readmission. Successors are readmitted in their successions, because earlier releases treat their
 * nodes as absent.
 */
function withReadmission(
  fleet: FleetInput,
  last: FleetEntry | undefined,
  sequence: number,
  { readmit = [], endReadmission = [] }: DraftOptions,
): FleetInput {
  const before = last?.fleets.find((candidate) => candidate.fleet.id === fleet.id)?.readmitted;
  const changes =
    endReadmission.includes(fleet.id as Id) || fleet.nodes.some(({ id }) => readmit.includes(id as Id));
  const { entry, nodes } = before && !changes ? before : { entry: sequence, nodes: readmit };
  const successions = fleet.successions?.map((succession) =>
    incarnationInForce(succession) > 0 && nodes.includes(succession.node as Id)
      ? { ...succession, readmitted: entry }
      : succession,
  );
  const named = fleet.nodes
    .map(({ id }) => id as Id)
    .filter(
      (id) =>
        nodes.includes(id) &&
        !successions?.some((succession) => succession.node === id && succession.readmitted),
    );
  const lost = fleet.nodes.find(
    ({ id }) => named.includes(id as Id) && fleet.absent?.some(({ node }) => node === id),
  );
  if (lost !== undefined)
    fail(
      'configuration',
      'a lost node cannot be readmitted: readmit the other nodes without it, or end the readmission',
      { node: lost.name },
    );
  return {
    ...fleet,
    ...(successions && { successions }),
    ...(named.length > 0 && { readmitted: { entry, nodes: named } }),
  };
}

const ORDER = { active: 0, retiring: 1, retired: 2 } as const;

function applyChange(
  { fleet, to }: Change,
  state: FleetInput['state'],
  since: string,
  now: string,
): Pick<FleetInput, 'state' | 'since'> {
  // A fleet never returns to an earlier state, because its sealing keys are destroyed, or devices have begun to
  // move.
  if (ORDER[to] < ORDER[state])
    fail('configuration', `this fleet is ${state}: it cannot become ${to} again`, { fleet });
  return to === state ? { state, since } : { state: to, since: now };
}

/** Whether two entries describe their fleets in the same way. */
export function hasSameFleets(a: FleetEntry, b: FleetEntry): boolean {
  return JSON.stringify(fleetsOf(a)) === JSON.stringify(fleetsOf(b));
}

/** Returns the fleets as the entry's line encodes them. */
export function fleetsOf({ line }: FleetEntry): readonly FleetInput[] {
  return (JSON.parse(line) as { readonly fleets: readonly FleetInput[] }).fleets;
}

function inOrder({ state, since, ...rest }: FleetInput): FleetInput {
  return { state, since, ...rest };
}
