/** With five machines in QEMU. */
import { typeTpmCustody } from './tpm-custody.ts';
import { VIRTUAL_MACHINES } from './tpm-hosts.ts';

await typeTpmCustody(VIRTUAL_MACHINES, 1_200_000);
