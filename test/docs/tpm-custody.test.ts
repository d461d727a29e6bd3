/**
 * With real agents, TPMs and nodes, but without virtual machines.
 * @suite nightly
 */
import { typeTpmCustody } from './tpm-custody.ts';
import { processes } from './tpm-hosts.ts';

await typeTpmCustody(processes(), 300_000);
