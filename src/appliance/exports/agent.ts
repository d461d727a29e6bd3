/** Exports the appliance's agent, for simulated hosts. */

export { Agent, type Machine, type NodeEvent } from '../agent/agent.ts';
export { tokenIn } from '../agent/custody-driver.ts';
export { createListener } from '../agent/listener.ts';
export { watchReadiness } from '../agent/readiness.ts';
export { eventsOf } from '../image/measure.ts';
export { confinedConfig } from '../settings/settings.ts';
export { Tpm } from '../tpm/tpm.ts';
