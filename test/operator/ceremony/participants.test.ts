/** What people may say in a ceremony and its effect, on a plan whose workspace is a plain object. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { lintPlan } from '../../../src/operator/ceremony/lint.ts';
import type { Plan, Step } from '../../../src/operator/ceremony/plan.ts';
import { executePlan } from '../../../src/operator/ceremony/run/execute.ts';
import { CeremonySession } from '../../../src/operator/ceremony/run/session.ts';
import { parseTranscript, Transcript } from '../../../src/operator/ceremony/transcript/transcript.ts';
import { aKey, ScriptedPrompter } from './prompter.ts';

type Workspace = Map<string, number>;
const OPERATOR = { role: 'operator', name: 'Olga' } as const;
const OBSERVER = { role: 'observer', name: 'Vera' } as const;

let folder = '';
let prompter = new ScriptedPrompter();
let workspace: Workspace = new Map();
const clock = () => Date.parse('2026-01-01T00:00:00Z');
const file = () => join(folder, 'transcript.jsonl');
const recorded = () => parseTranscript(readFileSync(file(), 'utf8')).lines;

const step = (id: string, more: Partial<Step<Workspace>> = {}): Step<Workspace> => ({
  id,
  role: 'operator',
  title: `make ${id}`,
  dependsOn: [],
  execute: async (here) => {
    here.set(id, (here.get(id) ?? 0) + 1);
  },
  readBack: async (here) => (here.has(id) ? { value: here.get(id)! } : undefined),
  postconditions: [{ must: 'it is made once', holds: ({ value }) => value === 1 }],
  ...more,
});

const plan = (...steps: Step<Workspace>[]): Plan<Workspace> => ({
  name: 'test',
  title: 'A test',
  participants: {
    operator: { name: OPERATOR.name, key: prompter.keyOf(OPERATOR.name) },
    observers: [{ name: OBSERVER.name, key: prompter.keyOf(OBSERVER.name) }],
    custodians: [],
  },
  parameters: {},
  steps,
});

function run(heldPlan: Plan<Workspace>): Promise<unknown> {
  const transcript = new Transcript(file(), clock);
  return executePlan(heldPlan, workspace, transcript, {
    session: new CeremonySession(heldPlan.participants!, prompter, transcript),
  });
}

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'holdfast-people-'));
  prompter = new ScriptedPrompter();
  workspace = new Map();
});
afterEach(() => rmSync(folder, { recursive: true }));

const says = { by: 'observer', statement: 'I see it' } as const;

describe('a confirmation', () => {
  it('is recorded with the name of the person who gave it, before the step runs', async () => {
    await run(plan(step('a', { confirm: [says] })));
    expect(recorded()[1]).toMatchObject({ step: 'a', who: ['Vera'] });
  });

  it('that is refused stops the ceremony before anything is done', async () => {
    prompter.refuse = /I see it/;
    await expect(run(plan(step('a', { confirm: [says] })))).rejects.toMatchObject({
      code: 'not-confirmed',
      message: expect.stringContaining('Vera'),
    });
    expect(workspace.size).toBe(0);
  });
});

describe('an exception', () => {
  const told = { by: OBSERVER, text: 'the light went out' };

  it('is recorded before the confirmation that it explains', async () => {
    prompter.exception = { at: /I see it/, told };
    await run(plan(step('a', { confirm: [says] })));
    expect(
      recorded()
        .map((line) => line.step)
        .slice(0, 3),
    ).toEqual(['begin', 'exception', 'a']);
    expect(recorded()[1]).toMatchObject({
      role: 'observer',
      who: ['Vera'],
      facts: { about: 'a', text: 'the light went out' },
    });
  });

  const condition = { must: 'it is green', holds: () => false };

  it('excuses only the condition that it names, and only if that condition allows exceptions', async () => {
    prompter.excused = told;
    const excusable = step('a', {
      postconditions: [...step('a').postconditions, { ...condition, excusable: true }],
    });
    await run(plan(excusable));
    expect(recorded()[1]).toMatchObject({ step: 'exception', facts: { must: 'it is green' } });
    rmSync(file());
    workspace = new Map();
    await expect(run(plan(step('a', { postconditions: [condition] })))).rejects.toMatchObject({
      code: 'alarm',
    });
    expect(recorded().map((line) => line.step)).toEqual(['begin']);
  });

  it('cannot be skipped: the ceremony stops if nobody takes responsibility for it', async () => {
    await expect(
      run(
        plan(
          step('a', { postconditions: [step('a').postconditions[0]!, { ...condition, excusable: true }] }),
        ),
      ),
    ).rejects.toMatchObject({
      code: 'alarm',
    });
  });

  it('is required after an interruption, and says why it happened', async () => {
    prompter.refuse = /I see it/;
    const steps = plan(step('a'), step('b', { confirm: [says] }));
    await expect(run(steps)).rejects.toMatchObject({ code: 'not-confirmed' });
    await expect(run(steps)).rejects.toMatchObject({
      code: 'not-confirmed',
      message: expect.stringContaining('nobody gave a reason'),
    });
    prompter.excused = told;
    await run(steps);
    expect(recorded().map((line) => line.step)).toEqual([
      'begin',
      'a',
      'exception',
      'b',
      'end',
      'signature',
      'signature',
    ]);
    expect([...workspace.values()]).toEqual([1, 1]);
  });
});

describe('signing a transcript', () => {
  it('is done by operator and observers, after the steps that require it and at the end', async () => {
    await run(plan(step('a', { sign: true }), step('b')));
    expect(recorded().map(({ step: id, who }) => [id, ...(who ?? [])].join(' '))).toEqual([
      'begin',
      'a',
      'signature Olga',
      'signature Vera',
      'b',
      'end',
      'signature Olga',
      'signature Vera',
    ]);
  });

  it('is refused with a key that the parameters do not name', async () => {
    const steps = plan(step('a'));
    const participants = { ...steps.participants!, observers: [{ name: OBSERVER.name, key: aKey }] };
    await expect(run({ ...steps, participants })).rejects.toMatchObject({
      code: 'not-confirmed',
      message: expect.stringContaining('Vera'),
    });
  });

  it('is completed exactly once after an interruption', async () => {
    const steps = plan(step('a'));
    const signer = prompter.signer.bind(prompter);
    prompter.signer = async (entrusted) => {
      if (entrusted.name === 'Vera') throw new Error('killed');
      return signer(entrusted);
    };
    await expect(run(steps)).rejects.toThrow('killed');
    prompter.signer = signer;
    await run(steps);
    expect(recorded().map((line) => line.step)).toEqual(['begin', 'a', 'end', 'signature', 'signature']);
  });
});

describe('a plan is refused before anything runs', () => {
  const key = 'node-1: holdfast-identity';
  it.each<[string, () => Step<Workspace>[], RegExp]>([
    ['with two steps of one name', () => [step('a'), step('a')], /two steps are called a/],
    [
      'with a step that waits for a later one',
      () => [step('a', { dependsOn: ['b'] }), step('b')],
      /a waits for b/,
    ],
    [
      'with a step that has no postcondition',
      () => [step('a', { postconditions: [] })],
      /nothing that must be true/,
    ],
    ['with a role that nobody has', () => [step('a', { role: 'custodian' })], /wants a custodian/],
    [
      'with two steps that make the same thing',
      () => [step('a', { creates: ['x'] }), step('b', { creates: ['x'] })],
      /b makes x, which a makes/,
    ],
    [
      'with a key that is not read back',
      () => [step('a', { creates: [key] })],
      /does not read back CKA_LOCAL, .*CKA_ALLOWED_MECHANISMS/,
    ],
    [
      'with a token on which nothing is tried',
      () => [step('a', { creates: [key] })],
      /nobody tries what node-1 must refuse/,
    ],
    [
      'with trials that do not wait for the key',
      () => [step('a', { creates: [key] }), step('b', { misuseTarget: 'node-1' })],
      /b does not wait for a/,
    ],
    [
      'with a step that exceptions excuse altogether',
      () => [step('a', { postconditions: [{ must: 'x', holds: () => true, excusable: true }] })],
      /could excuse all of it/,
    ],
  ])('%s', async (_what, steps, problem) => {
    expect(lintPlan(plan(...steps()) as Plan<never>).join('; ')).toMatch(problem);
    await expect(run(plan(...steps()))).rejects.toThrow(problem);
    expect(workspace.size).toBe(0);
  });
});
