/** `doctor` warns of an updater exactly if no token and no spare of a majority of the sites is out of its reach. */
import { expect, test } from 'vitest';
import { sharedFates } from '../../../src/operator/doctor/shared-fate.ts';

let hosts = 0;
const host = (vendor: string, provider?: string) =>
  ({ vendor, published: { provider, host: { firmware: `${++hosts}` } } }) as never;

test.for([
  [[[host('A'), host('A')], [host('A')], [host('B')]], ['the vendor A']],
  [[[host('A', 'P')], [host('B', 'P')], [host('C')]], ['the provider P']],
  [[[host('A'), host('B')], [host('A'), host('C')], [host('A')]], []],
  [[[host('A')], [undefined], [undefined]], []],
] as const)('fleet %#', ([sites, named]) => {
  expect(sharedFates(sites)).toEqual(named);
});
