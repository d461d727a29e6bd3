/**
 * Tests that `doctor` warns of a vendor, provider or firmware that all tokens and spares of a majority of the sites
 * depend on.
 */
import { expect, test } from 'vitest';
import { sharedFates } from '../../../src/operator/doctor/shared-fate.ts';
import { NO_ID } from '../../../src/protocol/base/bytes.ts';
import { firmwareId } from '../../../src/protocol/exports/attestation.ts';

let hosts = 0;
const host = (vendor: string, provider?: string) =>
  ({ vendor, published: { provider, host: { firmware: `${++hosts}` } } }) as never;

test.for([
  [[[host('A'), host('A')], [host('A')], [host('B')]], ['the vendor A']],
  [[[host('A', 'P')], [host('B', 'P')], [host('C')]], ['the provider P']],
  [[[host('A'), host('B')], [host('A'), host('C')], [host('A')]], []],
  [[[host('A')], [undefined], [undefined]], []],
] as const)(
  'a vendor or provider is reported only if a majority of the sites depend on it alone (%#)',
  ([sites, named]) => {
    expect(sharedFates(sites, [])).toEqual(named);
  },
);

test("the check for shared firmware uses each host's current firmware, not the one at enrolment", () => {
  const sites = ['a', 'b', 'c'].map((sealingKey) => [
    { published: { sealingKey, host: { firmware: 'enrolled' } } } as never,
  ]);
  const firmware = { pcr0: NO_ID, pcr2: NO_ID, boot: [] };
  const updates = ['a', 'b'].map((sealingKey) => ({ kind: 'firmware', sealingKey, firmware }) as const);
  expect(sharedFates(sites, updates.slice(1))).toEqual(['the firmware enrolled']);
  expect(sharedFates(sites, updates)).toEqual([`the firmware ${firmwareId(firmware).slice(0, 12)}`]);
});
