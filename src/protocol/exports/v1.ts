/** Lets a client migrate away from a fleet that still runs release 0.1. */
export * from '../v1/fleet.ts';
