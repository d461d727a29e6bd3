/** The keys, passcodes and codes that scenarios name by numbers. */
import { createHash } from 'node:crypto';
import { ownerOf } from '#protocol/client';
import { secretOf } from '../../src/client/vault/account.ts';
import { generateRecoveryCode, type Owner } from '../../src/protocol/exports/client.ts';

const bytesOf = (id: number): Buffer => createHash('sha256').update(`${id}`).digest();
const owners: Owner[] = [];

export const keyOf = (id: number): string => bytesOf(id).toString('hex');
export const ownerOfKey = (id: number): Owner => (owners[id] ??= ownerOf(secretOf(keyOf(id))));
export const passcodeOf = (id: number): string => `${48_205_913 + 1_370_269 * id}`;
export const codeOf = (id: number): string =>
  generateRecoveryCode((length) => bytesOf(id).subarray(0, length)).reveal();
