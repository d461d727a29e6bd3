/** Schemas for JSON from outside: `import * as v from '#protocol/schema'`. */
export * from '../base/schema.ts';
