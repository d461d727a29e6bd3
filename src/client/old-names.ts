/** Arguments and results of `@holdfast/client` as earlier releases had them. Runs in browsers too. */
import type { Authority, Objector, SlotStatus, Status } from '#protocol/client';

/** `VaultClient.cancel` took the result of `recover` itself. */
export function objectorOf(by: Objector | Authority): Objector {
  return 'owner' in by ? by : { registration: by.registration, owner: by.opened.owner };
}

/** The status, whose reports also have the old name of `voting`. */
export type WithOldNames<T extends SlotStatus> = Omit<T, 'reports'> & {
  readonly reports: readonly (Status & {
    /** @deprecated Use `voting`. */
    readonly standing: boolean;
  })[];
};

export function withOldNames(status: SlotStatus): WithOldNames<SlotStatus> {
  return { ...status, reports: status.reports.map((report) => ({ ...report, standing: report.voting })) };
}
