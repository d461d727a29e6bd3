/** The process that has the PKCS#11 module of a token at work. */
import { Worker } from 'node:worker_threads';
import { supervise } from './isolation/supervisor.ts';

supervise((options) => new Worker(new URL('./worker.ts', import.meta.url), options));
