/** Names that `@holdfast/verify` had earlier. */

import type { BundlePolicy, VerifyBundleOptions } from '#protocol/trust';
import type { AuditLogOptions } from './audit/log.ts';
import type { PublicationSource } from './evidence/read.ts';

/**
 * @deprecated Use `PublicationSource`.
 * @hidden
 */
export type PublicationPlace = PublicationSource;

/**
 * @deprecated Use `BundlePolicy`.
 * @hidden
 */
export interface Policy extends BundlePolicy {
  readonly thirdParties: number;
}

/**
 * @deprecated Use `VerifyBundleOptions`.
 * @hidden
 */
export interface VerifyOptions extends VerifyBundleOptions {
  readonly policy: Policy;
}

/**
 * @deprecated Use `AuditLogOptions`.
 * @hidden
 */
export interface LogAuditOptions extends AuditLogOptions {
  readonly thirdParties: number;
}
