/**
 * A key that could not be destroyed is not gone. SoftHSM refuses to destroy on a disk that it cannot write
 * to.
 */
import { execFileSync } from 'node:child_process';
import { chmodSync } from 'node:fs';
import { afterAll, expect, it } from 'vitest';
import { NODE_KEYS } from '../../../src/hsm/pkcs11/keys/roles.ts';
import { openCreation } from '../../../src/hsm/provisioning/creation.ts';
import { makeSoftHsm } from './softhsm.ts';

const isRoot = process.getuid?.() === 0;
const hsm = makeSoftHsm(['node']);
const config = hsm.config('node');
afterAll(() => hsm.remove());

/** Nothing stops root from writing, so it is another user meanwhile. */
function withReadOnlyToken(run: () => void): void {
  if (isRoot) execFileSync('chown', ['-R', 'nobody', hsm.folder]);
  chmodSync(hsm.tokenFolder(), 0o500);
  if (isRoot) process.seteuid?.('nobody');
  try {
    run();
  } finally {
    if (isRoot) process.seteuid?.(0);
    chmodSync(hsm.tokenFolder(), 0o700);
  }
}

it('a key whose destruction failed is never reported as destroyed, and can be destroyed later', () => {
  const creation = openCreation(config);
  creation.createKey(NODE_KEYS.tags);
  withReadOnlyToken(() => expect(() => creation.destroyKey(NODE_KEYS.tags)).toThrow('C_DestroyObject'));
  expect(() => creation.has(NODE_KEYS.tags)).toThrow('C_FindObjectsInit');
  creation.close();
  const later = openCreation(config);
  expect(later.has(NODE_KEYS.tags)).toBe(true);
  later.destroyKey(NODE_KEYS.tags);
  expect(later.has(NODE_KEYS.tags)).toBe(false);
});
