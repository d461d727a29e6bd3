/** `@holdfast/client/history` as Node imports it: `openHistory` has the primitives of this platform. */
export * from '../index.ts';
export { openHistory } from './primitives.ts';
