/** Enrols the hosts of nodes that are appliances. The fleet entry then names their TPMs. */
import { hasVendorRoot } from '#node/appliance';
import * as v from '#protocol/schema';
import { enrol, enrolment, entryHost } from '../../appliance/enrol.ts';
import type { RecordedFacts, Step } from '../plan.ts';

export const hostParameters = v.strictObject({
  /** Of its agent. */
  url: v.httpsUrl(255),
  /** The measurement of the image that it has booted. */
  image: v.nonEmptyText(64),
  /** PEM: the authorities of TPM makers that this deployment believes. */
  makers: v.nonEmptyText(1 << 16),
  /** PEM: the TPM's endorsement certificate, if it does not hold it. */
  endorsement: v.exactOptional(v.nonEmptyText(1 << 14)),
});
export type HostParameters = v.Output<typeof hostParameters>;

interface Hosted {
  readonly name: string;
  readonly host?: HostParameters | undefined;
}

const stepId = (node: string): string => `${node}/host`;

/** What the entry depends on. */
export const enrolStepIds = (nodes: readonly Hosted[]): string[] => enrolSteps(nodes).map(({ id }) => id);

export function enrolSteps(nodes: readonly Hosted[], dependsOn: readonly string[] = []): Step<unknown>[] {
  return nodes.flatMap(({ name, host }): Step<unknown>[] => {
    if (host === undefined) return [];
    const others = nodes.filter((one) => one.name !== name).map((one) => stepId(one.name));
    const step: Step<unknown> = {
      id: stepId(name),
      role: 'operator',
      title: `challenge the TPM of ${name} at ${host.url}, and record its keys`,
      dependsOn,
      readBack: () => enrol(host.url, host.endorsement),
      postconditions: [
        {
          must: "a maker that the parameters name has certified the TPM's endorsement key",
          holds: ({ certificate }) => hasVendorRoot(String(certificate), host.makers),
        },
        { must: `the TPM has measured the image ${host.image}`, holds: ({ image }) => image === host.image },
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

/** @returns the node's `host` in the entry */
export function enrolledHost({ name, host }: Hosted, recorded: RecordedFacts) {
  return host && entryHost(host.url, v.decodeJson(enrolment, recorded.get(stepId(name)), stepId(name)));
}
