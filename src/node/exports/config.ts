/** A node's configuration, and what its support route reports. */
export { type Config, configSchema, readConfig } from '../core/config.ts';
export type { WayReport } from '../core/support.ts';
export { describeProgress, type Repair, repairs } from '../core/tasks/repair-progress.ts';
