/**
 * A fleet in memory for the tests of an app: `@holdfast/client/testing`. It protects nothing.
 * @module client-testing
 */
export { MemoryFleet, type MemoryFleetOptions } from './fleet.ts';
