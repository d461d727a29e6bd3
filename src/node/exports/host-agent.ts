/** What an appliance needs to run a core under its agent. */
export { type NodeOptions, runCore } from '../cli/core.ts';
export { RESTORE_SLOTS } from '../core/counters/token-limits.ts';
export { syncTokens } from '../core/counters/token-sync.ts';
export type { HostAgent } from '../core/startup/host-agent.ts';
export type { TakeoverPort } from '../core/tasks/takeover.ts';
