/** The entry point of the child process that loads the PKCS#11 module for one call of tools.ts. */
import { Worker } from 'node:worker_threads';
import { supervise } from '../../pkcs11/isolation/supervisor.ts';

supervise((options) => new Worker(new URL('./thread.ts', import.meta.url), options));
