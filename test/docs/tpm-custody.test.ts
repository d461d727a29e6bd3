/** With real agents, TPMs and nodes, but without virtual machines. */
import { typeTpmCustody } from './tpm-custody.ts';
import { PROCESSES } from './tpm-hosts.ts';

await typeTpmCustody(PROCESSES, 300_000);
