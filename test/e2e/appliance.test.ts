/** One real image under OVMF with swtpm, beside two ordinary nodes. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import {
  at,
  build,
  codeOnPage,
  deposit,
  dev,
  expectVote,
  HOUR_MS,
  operator,
  PATIENT,
  statusOf,
  verified,
} from './appliances.ts';

test(
  'an appliance gets its PIN from custodians, votes, and after a power cut votes again with nobody present',
  async () => {
    const image = await build('image');
    await dev('up', '--nodes', '3', '--image', at('image'));
    await expect.poll(() => verified('node-1'), PATIENT).toMatch(/^good: .*runs the published image/);
    await deposit();
    await expectVote();
    await expect.poll(() => statusOf('node-1'), PATIENT).toMatchObject({ image, settled: true });
    await expect.poll(codeOnPage, PATIENT).toEqual(['published image', 'its own word', 'its own word']);

    await dev('stop', 'node-1', '--kill');
    await dev('start', 'node-1');
    await expectVote();

    expect(await operator('stop', 'node-1')).toMatchObject({ code: 0 });
    await expect
      .poll(() => readFileSync(at('fleet/node-1/trace.log'), 'utf8'), PATIENT)
      .toContain('reboot: Power down');
  },
  HOUR_MS,
);
