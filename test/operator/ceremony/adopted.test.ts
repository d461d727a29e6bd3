/** A token that its vendor's tool initialised gets the custodians' PIN, if nothing is in it. */
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { openCreation } from '../../../src/hsm/provisioning/creation.ts';
import type { TokenLocation } from '../../../src/hsm/provisioning/locations.ts';
import type { Custody } from '../../../src/operator/ceremony/cards/custody.ts';
import { CeremonyWorkspace } from '../../../src/operator/ceremony/run/workspace.ts';
import { prepareToken } from '../../../src/operator/ceremony/steps/prepare-token.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';
import { makeHsm } from '../../hsm/pkcs11/faults/hsm.ts';
import { makeSoftHsm, PIN } from '../../hsm/pkcs11/softhsm.ts';

const hsm = makeSoftHsm(['node-1', 'used']);
const OURS = new Secret('custodians-have-this-one');
const pinFile = join(hsm.folder, 'pin');
/** It has no C_InitToken. */
const token: TokenLocation = {
  module: makeHsm(hsm.folder, 'nShield'),
  adopt: { pinFile },
  environment: { SOFTHSM2_CONF: hsm.conf },
};
const workspace = new CeremonyWorkspace(join(hsm.folder, 'ceremony'), { 'node-1': token, used: token });
workspace.setCustody({ pin: async () => OURS } as unknown as Custody);
afterAll(() => {
  workspace.close();
  hsm.remove();
});

const stepsOf = (name: string) => prepareToken({ name, token }, true);

it("the transcript says that others may have known an adopted token's PIN, and the old PIN no longer works", async () => {
  writeFileSync(pinFile, `${PIN}\n`, { mode: 0o600 });
  const [look, take] = stepsOf('node-1');
  const seen = (await look?.readBack(workspace, new Map())) ?? {};
  const recorded = new Map([['node-1/fresh', seen]]);
  expect(look?.postconditions.filter(({ holds }) => !holds(seen, recorded))).toEqual([
    expect.objectContaining({ excusable: true }),
  ]);
  expect(await take?.readBack(workspace, recorded)).toBeUndefined();
  await take?.execute?.(workspace, recorded);
  const facts = (await take?.readBack(workspace, recorded)) ?? {};
  expect(take?.postconditions.filter(({ holds }) => !holds(facts, recorded))).toEqual([]);
  expect(existsSync(pinFile)).toBe(false);
  workspace.close();
  expect(() => openCreation({ ...hsm.config('node-1') })).toThrow(/CKR_PIN_INCORRECT/);
  openCreation({ ...hsm.config('node-1'), pin: OURS }).close();
});

it('adopting a token continues after an interruption that left the old PIN in its file', async () => {
  writeFileSync(pinFile, `${PIN}\n`, { mode: 0o600 });
  await workspace.adopt('node-1');
  expect(workspace.isAdopted('node-1')).toBe(true);
});

it('the ceremony refuses to adopt a token that is not empty, and leaves its PIN unchanged', async () => {
  const creation = openCreation(hsm.config('used'));
  creation.createKey({ label: 'planted', kind: 'p256-sign' });
  creation.close();
  writeFileSync(pinFile, `${PIN}\n`, { mode: 0o600 });
  await expect(workspace.adopt('used')).rejects.toMatchObject({
    code: 'configuration',
    evidence: { objects: 2 },
  });
  openCreation(hsm.config('used')).close();
});
