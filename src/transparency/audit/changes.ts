/**
 * Describes what changed from one fleet entry to the next: fleets that were added, removed or changed, with
 * their keys.
 */

import { changesOf } from '#protocol/attestation';
import { toHex } from '#protocol/base';
import { custodyOf, type EntryFleet, type EntryNode, type FleetEntry } from '#protocol/fleet';
import {
  isAbsent,
  namedTokensOf,
  replacementsOf,
  successionOf,
  tokensOf,
  withdrawnOf,
} from '#protocol/spares';
import { lastSignedBy } from '#protocol/trust';
import { openersOf } from './custody.ts';
import { describeChange } from './describe-change.ts';

/**
 * Describes in words what changed from one entry to the next.
 * @param before undefined for the first entry
 * @param after the entry that follows it
 * @returns one line for each change
 * @example
 * for (const line of changesBetween(parseEntry(old), parseEntry(text))) console.log(line);
 */
export function changesBetween(before: FleetEntry | undefined, after: FleetEntry): readonly string[] {
  const lines: string[] = [];
  for (const fleet of after.fleets) {
    const old = before?.fleets.find((candidate) => candidate.fleet.id === fleet.fleet.id);
    lines.push(...(old === undefined ? added(fleet) : changed(old, fleet)), ...custodyChanges(old, fleet));
  }
  for (const { fleet } of before?.fleets ?? []) {
    if (!after.fleets.some((candidate) => candidate.fleet.id === fleet.id))
      lines.push(`- fleet ${fleet.id} is not listed any more`);
  }
  return lines;
}

/**
 * Describes a new fleet with its keys. They never change, because the fleet's id is their hash, so they are
 * shown only here.
 */
function added({ fleet, state, nodes, measurements }: EntryFleet): readonly string[] {
  const { quorum, threshold } = fleet;
  return [
    `+ fleet ${fleet.id}: ${state}, ${nodes.length} nodes, quorum ${quorum}, threshold ${threshold}`,
    ...nodes.flatMap((node) => [
      `+   node ${node.name} of ${node.operator} in ${node.region}, ${tokenOf(node)}`,
      `+     identity key ${toHex(node.identityKey)}`,
      `+     sealing key  ${toHex(node.sealingKey)}`,
      ...(node.host ? [`+     host: ${hostOf(node)}`] : []),
    ]),
    ...measurements.map(({ digest }) => `+   may run the code ${digest}`),
  ];
}

function changed(old: EntryFleet, now: EntryFleet): readonly string[] {
  const name = `fleet ${now.fleet.id}`;
  const codes = (fleet: EntryFleet) => fleet.measurements.map(({ digest }) => digest as string);
  return [
    ...(old.state === now.state ? [] : [`  ${name}: ${old.state} -> ${now.state}`]),
    ...codes(now)
      .filter((code) => !codes(old).includes(code))
      .map((code) => `+ ${name} may run the code ${code}`),
    ...codes(old)
      .filter((code) => !codes(now).includes(code))
      .map((code) => `- ${name} may not run the code ${code} any more`),
    ...(now.restored && now.restored.entry !== old.restored?.entry
      ? [`+ ${name} is restored from the snapshot ${now.restored.snapshot}`]
      : []),
    ...readmissionChange(name, old, now),
    ...now.nodes.flatMap((node) => absenceChange(name, old, now, node)),
    ...now.nodes.flatMap((node) => tokenChanges(`${name}, node ${node.name}`, old, now, node)),
    ...now.nodes.flatMap((node, i) => nodeChanges(name, old.nodes[i], node)),
  ];
}

function custodyChanges(old: EntryFleet | undefined, now: EntryFleet): readonly string[] {
  const name = `fleet ${now.fleet.id}`;
  const describe = (fleet: EntryFleet | undefined, token: EntryNode): string => {
    const held = fleet && custodyOf(fleet, token);
    const tpm = held ? [`the TPM with the key ${toHex(held.host.attestationKey)}`] : [];
    return [...tpm, ...openersOf(held)].join(', and ');
  };
  const waited = changesOf(old ?? {}).map(describeChange);
  const waiting = changesOf(now).map(describeChange);
  return [
    ...namedTokensOf(now)
      .filter((token) => describe(old, token) !== describe(now, token))
      .map(
        (token) =>
          `  ${name}, node ${token.name}: ${describe(now, token)} can open ${toHex(token.sealingKey)}`,
      ),
    ...waiting
      .filter((change) => !waited.includes(change))
      .map((change) => `+ ${name}: ${change} is WAITING, and hosts accept it when its time is over`),
    ...waited
      .filter((change) => !waiting.includes(change))
      .map((change) => `- ${name}: ${change} waits no longer`),
    ...(now.policy?.successors ?? [])
      .slice(old?.policy?.successors?.length)
      .map((standby) => `  ${name}: its hosts have replaced the witness by the standby ${standby}`),
    ...(now.policy && now.policy.version !== old?.policy?.version
      ? [`  ${name}: its hosts have sealed ${describeChange({ kind: 'policy', policy: now.policy })}`]
      : []),
  ];
}

function absenceChange(fleet: string, old: EntryFleet, now: EntryFleet, node: EntryNode): readonly string[] {
  if (isAbsent(old, node) === isAbsent(now, node)) return [];
  if (isAbsent(old, node)) return [`+ ${fleet}, node ${node.name}: signs again`];
  const last = replacementsOf(now, node) > 0 ? '' : `; signed last ${lastSignedBy(now, node)}`;
  return [`- ${fleet}, node ${node.name}: absent, does not sign${last}`];
}

function tokenChanges(name: string, old: EntryFleet, now: EntryFleet, node: EntryNode): readonly string[] {
  const withdrawn = withdrawnOf(now, node).slice(withdrawnOf(old, node).length);
  const known = Math.min(tokensOf(old, node).length, ...withdrawn.map((spare) => spare.spareIncarnation));
  const [before = [], after = []] = [old, now].map((fleet) =>
    successionOf(fleet, node)?.destroyed?.map(({ incarnation }) => incarnation),
  );
  const active = replacementsOf(now, node);
  return [
    ...withdrawn.map(
      (spare) => `- ${name}: the spare with the sealing key ${toHex(spare.sealingKey)} is withdrawn`,
    ),
    ...(active === replacementsOf(old, node) ? [] : [`  ${name}: token ${active} has taken over`]),
    ...tokensOf(now, node)
      .slice(known)
      .flatMap((token, i) => [
        `+ ${name}: spare token ${known + i}, ${tokenOf(token)}`,
        `+     identity key ${toHex(token.identityKey)}`,
        `+     sealing key  ${toHex(token.sealingKey)}`,
      ]),
    ...after
      .filter((token) => !before.includes(token))
      .map((token) => `- ${name}: token ${token} is destroyed`),
  ];
}

function readmissionChange(
  fleet: string,
  { readmitted: before }: EntryFleet,
  { readmitted, nodes }: EntryFleet,
): readonly string[] {
  if (before !== undefined && readmitted === undefined)
    return [`- ${fleet}: the readmission of nodes has ended`];
  if (readmitted === undefined || before?.entry === readmitted.entry) return [];
  const names = nodes.filter(({ id }) => readmitted.nodes.includes(id)).map(({ name }) => name);
  return [
    `+ ${fleet}: ${names.join(', ')} vote again with what their tokens hold; it may cost three guesses at every passcode`,
  ];
}

function nodeChanges(fleet: string, old: EntryNode | undefined, now: EntryNode): readonly string[] {
  if (old === undefined) return [];
  const facts = (node: EntryNode) => ({
    name: node.name,
    address: node.url,
    region: node.region,
    operator: node.operator,
    token: tokenOf(node),
    host: hostOf(node),
  });
  const before = facts(old);
  const after = facts(now);
  return (Object.keys(after) as (keyof typeof after)[])
    .filter((key) => before[key] !== after[key])
    .map((key) => `  ${fleet}, node ${now.name}: ${key} ${before[key]} -> ${after[key]}`);
}

function hostOf({ host }: EntryNode): string {
  return host
    ? `TPM key ${toHex(host.attestationKey)} with firmware ${host.firmware} at ${host.url}`
    : 'not enrolled';
}

function tokenOf({ token }: Pick<EntryNode, 'token'>): string {
  return `${token.model} (class ${token.class}${token.simulated ? ', SIMULATED' : ''})`;
}
