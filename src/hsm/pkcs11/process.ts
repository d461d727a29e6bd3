/** The entry point of the child process that loads a token's PKCS#11 module for a running program. */
import { Worker } from 'node:worker_threads';
import { supervise } from './isolation/supervisor.ts';

supervise((options) => new Worker(new URL('./worker.ts', import.meta.url), options));
