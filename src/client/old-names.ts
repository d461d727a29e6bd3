/** Arguments and results of `@holdfast/client` as earlier releases had them, and the answers of their nodes. */
import { type AboutMethod, HoldfastError } from '#protocol/base';
import type { Authority, Objector, SlotStatus, Status } from '#protocol/client';
import type { RecoveryMethodId } from '#protocol/registration';
import { type WithOwnerOrKey, withOwner } from './low-level/owner-or-key.ts';

/** `VaultClient.cancel` took the result of `recover` itself. */
export function objectorOf(by: WithOwnerOrKey<Objector> | Authority): Objector {
  return 'owner' in by ? withOwner(by) : { registration: by.registration, owner: by.opened.owner };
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

/** Nodes of earlier releases call the slots of contacts, secrets and earlier keys malformed. */
export const emptyIfUnknown =
  ({ kind }: RecoveryMethodId) =>
  (error: unknown): SlotStatus => {
    const isLater = kind === 'contacts' || kind === 'secrets' || kind === 'key-history';
    if (isLater && error instanceof HoldfastError && error.code === 'malformed')
      return { reports: [], locked: false };
    throw error;
  };

/** An app that makes such a value itself gives its recovery method one of the two names. */
export type WithEitherMethodName<T> = Omit<T, 'method'> | Omit<T, 'way'>;

export function methodOf(given: WithEitherMethodName<AboutMethod<RecoveryMethodId>>): RecoveryMethodId {
  // An earlier app that changes a copy of a result changes only `way`.
  return 'way' in given ? given.way : given.method;
}

/** The option `resetOrder` was `freed`. */
export function withResetOrder<T extends { readonly resetOrder?: unknown; readonly freed?: unknown }>(
  options: T,
): T {
  return options.freed ? { ...options, resetOrder: options.resetOrder ?? options.freed } : options;
}
