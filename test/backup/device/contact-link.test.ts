import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { generateRecoveryCode } from '#protocol/client';
import { contactCardIn, contactLink, newContactCard } from '../../../src/backup/device/contacts/link.ts';
import { systemRandom } from '../../../src/protocol/exports/base.ts';
import { findCodes } from '../../../src/protocol/registration/recovery-code.ts';

const code = generateRecoveryCode(systemRandom).reveal();

it("a contact's link can carry any name, is safe in a comma-separated list, and works as the contact's code", async () => {
  const names = fc.oneof(
    fc.string({ minLength: 1 }),
    fc.string({ unit: 'binary', minLength: 1 }),
    fc.uuid(),
    fc.emailAddress(),
  );
  await fc.assert(
    fc.property(names, (owner) => {
      const card = newContactCard(code, owner, 0);
      const link = contactLink('https://vault.example/', card);
      expect(contactCardIn(new URL(link).hash)).toEqual(card);
      expect(link).not.toMatch(/[,\s]/);
      expect(findCodes(link)).toContain(findCodes(code)[0]);
    }),
  );
});

it("a contact's link of release 0.4 can still be read", () => {
  expect(contactCardIn(`#contact/${code}`)).toEqual({ code });
});
