/** Quotes of appliances. */
export type { Quote } from '../fleet/quote-format.ts';
export * from '../trust/quote.ts';
