/**
 * The Node entry point of `@holdfast/client/history`. Its `openHistory` uses Node's cryptography and compression.
 */
export * from '../index.ts';
export { openHistory } from './primitives.ts';
