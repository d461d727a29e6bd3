/**
 * The protocol machines that the core runs. The simulation replaces them to observe every effect, and to prove
 * that it detects a broken one.
 */

import { cancel, erase, handleRequest, learn, learnLock, rejoin } from '#protocol/member';
import { resyncSlot } from '#protocol/resync';

export const MACHINES = {
  reply: handleRequest,
  learn,
  learnLock,
  cancel,
  erase,
  rejoin,
  resyncSlot,
};

export type Machines = typeof MACHINES;
