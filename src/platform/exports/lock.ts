/** A lock between processes. */
export { type Lock, tryLock } from '../files/lock.ts';
