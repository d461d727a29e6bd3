/**
 * Runs the guide to TPM custody with real agents, TPMs and nodes. Hosts that are not in QEMU are processes. Without
 * --long all are, and e2e/appliance-seals.test.ts tests this custody in a real image.
 */
import { describe } from 'vitest';
import { isLong } from '../sweep.ts';
import { typeTpmCustody } from './tpm-custody.ts';
import { PROCESSES, VIRTUAL_MACHINES, withOneVirtualMachine } from './tpm-hosts.ts';

/** This host makes its token, takes over, certifies the next spare and is upgraded. */
const FIRST_SPARE = 3;

if (isLong) {
  describe('with one host in QEMU', () => typeTpmCustody(withOneVirtualMachine(FIRST_SPARE)));
  describe('with all five hosts in QEMU', () => typeTpmCustody(VIRTUAL_MACHINES));
} else describe('with simulated hosts', () => typeTpmCustody(PROCESSES));
