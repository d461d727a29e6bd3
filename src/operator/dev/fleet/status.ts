/** Reports what a fleet on this machine is doing: which processes run, and what each says when asked. */

import { join } from 'node:path';
import { fetchStatus } from '#appliance/operator-client';
import type { HttpClient } from '#platform/http';
import { FLEET_FILES } from '../../ceremony/steps/development-files.ts';
import { fetchReadiness, probeClient } from '../../clients/readiness.ts';
import { type FleetLayout, type Member, membersOf } from '../../local/layout.ts';
import { pidOf } from './processes.ts';

export interface MemberStatus {
  readonly name: string;
  /** Absent if the process does not run. */
  readonly pid?: number;
  readonly ready: boolean;
  /** The reason why the member is not ready. */
  readonly why?: string;
  readonly url: string;
  /** Whether a node votes, and if not, why. */
  readonly membership?: string | undefined;
  /** Number of the last commit of the node's token. It only rises while the node runs. */
  readonly sequence?: string;
  /** Number of nodes that this node heard from recently, itself included. */
  readonly inReach?: number | undefined;
  readonly quorum?: number | undefined;
  /** Measurement of the code that the node says it runs. All zeros in development. */
  readonly measurement?: string | undefined;
}

export interface FleetStatus {
  readonly folder: string;
  readonly entryFile: string;
  /** The root.json that clients pin, if the fleet's keys are published in a log. */
  readonly rootFile?: string;
  readonly authorityFile: string;
  /** URL of the web client. */
  readonly vaultPage?: string;
  readonly members: readonly MemberStatus[];
}

export async function fleetStatus(layout: FleetLayout): Promise<FleetStatus> {
  await using client = probeClient(layout.authority);
  const members = await Promise.all(membersOf(layout).map((member) => memberStatus(member, client)));
  return {
    folder: layout.folder,
    entryFile: join(layout.folder, FLEET_FILES.entry),
    ...(layout.witnesses.length > 0 && { rootFile: join(layout.folder, FLEET_FILES.root) }),
    authorityFile: join(layout.folder, FLEET_FILES.authority),
    ...(layout.vaultPage !== undefined && { vaultPage: layout.vaultPage }),
    members,
  };
}

async function memberStatus(member: Member, client: HttpClient): Promise<MemberStatus> {
  const { name, url } = member;
  const pid = pidOf(member);
  if (pid === undefined) return { name, ready: false, why: 'it does not run', url };
  try {
    if (member.ready === member.agent) return await spareStatus(member, pid);
    const readiness = await fetchReadiness(member.ready, client);
    const sequence =
      member.metrics === undefined
        ? undefined
        : sequenceIn((await client.read(member.metrics)).body.toString());
    return { name, pid, url, ...readiness, ...(sequence && { sequence }) };
  } catch (error) {
    return { name, pid, ready: false, why: `it does not answer: ${(error as Error).message}`, url };
  }
}

async function spareStatus({ name, url }: Member, pid: number): Promise<MemberStatus> {
  const { problem } = await fetchStatus(url);
  return { name, pid, url, ready: problem === undefined, ...(problem && { why: problem.message }) };
}

function sequenceIn(metrics: string): string | undefined {
  return /^holdfast_commit_sequence (\d+)$/m.exec(metrics)?.[1];
}
