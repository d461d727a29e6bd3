/** Enrols the hosts of nodes that are appliances. The fleet entry then names their TPMs. */

import {
  enrol,
  enrolment,
  entryHost,
  requireApprovedPrograms,
  unapprovedPrograms,
} from '#appliance/operator-client';
import { hasVendorRoot } from '#appliance/tpm';
import { VENDORS_BYTES_MAX } from '#hsm/config';
import * as v from '#protocol/schema';
import type { RecordedFacts, Step } from '../plan.ts';

export const hostParameters = v.strictObject({
  /** The URL of the host's agent. */
  url: v.httpsUrl(255),
  /** The measurement of the image that the host has booted. */
  image: v.nonEmptyText(64),
  /** The CA certificates of the TPM vendors that this deployment trusts, in PEM. */
  makers: v.nonEmptyText(VENDORS_BYTES_MAX),
  /** The TPM's endorsement certificate in PEM, if the TPM does not store it. */
  endorsement: v.exactOptional(v.nonEmptyText(1 << 14)),
  /** The digests of the programs that the host's firmware may run before the image. */
  firmwarePrograms: v.exactOptional(v.array(v.nonEmptyText(64))),
});
export type HostParameters = v.Output<typeof hostParameters>;

interface Hosted {
  readonly name: string;
  readonly host?: HostParameters | undefined;
}

const stepId = (node: string): string => `${node}/host`;

/** Builds one confirmation for each program that the firmware runs before the image. */
export const confirmPrograms = (digests: readonly string[] = []): NonNullable<Step<unknown>['confirm']> =>
  digests.map((digest) => ({
    by: 'observer',
    statement: `I know that the program ${digest}, which may run before the image, is the firmware vendor's own`,
  }));

/** Returns the ids of the enrolment steps, on which the entry depends. */
export const enrolStepIds = (nodes: readonly Hosted[]): string[] => enrolSteps(nodes).map(({ id }) => id);

export function enrolSteps(nodes: readonly Hosted[], dependsOn: readonly string[] = []): Step<unknown>[] {
  return nodes.flatMap(({ name, host }): Step<unknown>[] => {
    if (host === undefined) return [];
    const others = nodes.filter((node) => node.name !== name).map((node) => stepId(node.name));
    const readBack = async () => {
      const found = await enrol(host.url, host.endorsement);
      await requireApprovedPrograms(host.url, found, host.firmwarePrograms);
      return found;
    };
    const step: Step<unknown> = {
      id: stepId(name),
      role: 'operator',
      title: `challenge the TPM of ${name} at ${host.url}, and record its keys`,
      dependsOn,
      ...(host.firmwarePrograms && { confirm: confirmPrograms(host.firmwarePrograms) }),
      readBack,
      preview: readBack,
      postconditions: [
        {
          must: "a maker that the parameters name has certified the TPM's endorsement key",
          holds: ({ certificate, intermediates = '' }) =>
            hasVendorRoot(String(certificate), host.makers, { intermediates: String(intermediates) }),
        },
        {
          must: `the TPM has measured the image ${host.image}`,
          holds: (facts) => {
            const found = v.decodeJson(enrolment, facts, stepId(name));
            return (
              found.image === host.image && unapprovedPrograms(found, host.firmwarePrograms).length === 0
            );
          },
        },
        {
          must: 'no other node has this TPM',
          holds: ({ certificate }, recorded) =>
            others.every((id) => recorded.get(id)?.['certificate'] !== certificate),
        },
      ],
    };
    return [step];
  });
}

/** Returns the node's `host` for the entry, from its recorded enrolment. */
export function enrolledHost({ name, host }: Hosted, recorded: RecordedFacts) {
  return host && entryHost(host.url, v.decodeJson(enrolment, recorded.get(stepId(name)), stepId(name)));
}
