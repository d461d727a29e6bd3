/** The dry run and the script of every ceremony match their golden texts and the calls that are made. */
import { describe, expect, it } from 'vitest';
import { CEREMONY_KINDS, kindOf } from '../../../src/operator/ceremony/plans/kinds.ts';
import { dryRun } from '../../../src/operator/ceremony/run/dry-run.ts';
import { renderMarkdown } from '../../../src/operator/ceremony/script/markdown.ts';
import { buildScript } from '../../../src/operator/ceremony/script/script.ts';
import { expectGoldenText } from './golden.ts';
import { exampleParameters } from './prompter.ts';

const attendedKinds = CEREMONY_KINDS.filter(({ attended: prompter }) => prompter !== undefined).map(
  ({ name }) => name,
);

describe.each(attendedKinds)('%s', (name) => {
  it('makes the calls that its dry run lists', async () => {
    expectGoldenText(import.meta.url, `${name}.dry-run.txt`, await dryRun(name, exampleParameters(name)));
  }, 600_000);

  it('has a script for the people in the room', () => {
    expectGoldenText(
      import.meta.url,
      `${name}.script.md`,
      renderMarkdown(buildScript(kindOf(name).plan(exampleParameters(name)))),
    );
  });

  it('refuses parameters that are not filled in, and names them', () => {
    const template = kindOf(name).attended?.template?.({ nodes: 3, softhsm: true, nowMs: 0 });
    expect(() => kindOf(name).plan(template)).toThrow(/ceremony is not filled in yet/);
  });
});
