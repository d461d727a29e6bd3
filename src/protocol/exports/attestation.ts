/** Quotes of appliances. */

export { host, tokenKind } from '../fleet/entry-fields.ts';
export type { Quote } from '../fleet/quote-format.ts';
export * from '../trust/quote.ts';
