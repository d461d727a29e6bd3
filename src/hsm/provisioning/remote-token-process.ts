/** The entry point of the child process that loads a token's PKCS#11 module during a ceremony. */
import { Worker } from 'node:worker_threads';
import { supervise } from '../pkcs11/isolation/supervisor.ts';

supervise((options) => new Worker(new URL('./remote-token-thread.ts', import.meta.url), options));
