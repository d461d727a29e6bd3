/** With real agents, TPMs and nodes. Hosts that are not in QEMU are processes. */
import { describe } from 'vitest';
import { isLong } from '../sweep.ts';
import { typeTpmCustody } from './tpm-custody.ts';
import { VIRTUAL_MACHINES, withOneVirtualMachine } from './tpm-hosts.ts';

/** This host makes its token, takes over, certifies the next spare and is upgraded. */
const FIRST_SPARE = 3;

describe('with one host in QEMU', () => typeTpmCustody(withOneVirtualMachine(FIRST_SPARE)));
if (isLong) describe('with all five hosts in QEMU', () => typeTpmCustody(VIRTUAL_MACHINES));
