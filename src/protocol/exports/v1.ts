/** Lets a client use a fleet that still runs release 0.1, far enough to leave it. */
export * from '../v1/fleet.ts';
