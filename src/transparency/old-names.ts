/** Names that `@holdfast/verify` had earlier. */
import type { PublicationSource } from './evidence/read.ts';

/**
 * @deprecated Use `PublicationSource`.
 * @hidden
 */
export type PublicationPlace = PublicationSource;
