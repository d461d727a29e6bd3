/** Finds the children of a node's core, or of a test that has opened a token. */
import { readFileSync } from 'node:fs';
import { childrenOf } from '../scripts/bench/proc.ts';

const childWith = (pid: number, pattern: RegExp): number | undefined =>
  childrenOf(pid).find((child) => pattern.test(readFileSync(`/proc/${child}/cmdline`, 'utf8')));

export const serverPidOf = (core: number): number | undefined => childWith(core, /\0node\0server\0/);

/** The process that has the PKCS#11 module. */
export const modulePidOf = (parent = process.pid): number | undefined =>
  childWith(parent, /pkcs11[/-]process\./);
