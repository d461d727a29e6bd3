/** The agent of an appliance, for hosts that are simulated. */
export { Agent, type Machine, type NodeEvent } from '../appliance/agent.ts';
export { tokenIn } from '../appliance/custody.ts';
export { createListener } from '../appliance/listener.ts';
export { eventsOf } from '../appliance/measure.ts';
export { watchReadiness } from '../appliance/readiness.ts';
export { confinedConfig } from '../appliance/settings.ts';
export { Tpm } from '../appliance/tpm.ts';
