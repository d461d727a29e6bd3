/** The process that has the PKCS#11 module of a token in a ceremony. */
import { Worker } from 'node:worker_threads';
import { supervise } from '../pkcs11/isolation/supervisor.ts';

supervise((options) => new Worker(new URL('./remote-token-thread.ts', import.meta.url), options));
