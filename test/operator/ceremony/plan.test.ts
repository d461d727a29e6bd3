/** The rules of every ceremony, on a plan whose workspace is a plain object. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Plan, Step } from '../../../src/operator/ceremony/plan.ts';
import { executePlan } from '../../../src/operator/ceremony/run/execute.ts';
import { parseTranscript, Transcript } from '../../../src/operator/ceremony/transcript/transcript.ts';
import { refused } from '../../refusal.ts';

interface Workspace {
  readonly things: Map<string, number>;
  readonly done: string[];
  /** After this step did its work and before it is recorded, the ceremony dies. */
  killAfter?: string;
}

function step(id: string, before: string[] = [], value = 1): Step<Workspace> {
  return {
    id,
    role: 'operator',
    title: `make ${id}`,
    dependsOn: before,
    execute: async (workspace) => {
      workspace.done.push(id);
      workspace.things.set(id, value);
      if (workspace.killAfter === id) throw new Error('killed');
    },
    readBack: async ({ things }) => (things.has(id) ? { value: things.get(id) ?? 0 } : undefined),
    postconditions: [{ must: 'its value is 1', holds: (facts) => facts['value'] === 1 }],
  };
}

const plan = (...steps: Step<Workspace>[]): Plan<Workspace> => ({
  name: 'test',
  title: 'A test',
  parameters: { a: 1 },
  steps,
});
const clock = () => Date.parse('2026-01-01T00:00:00Z');

let folder = '';
let file = '';
let workspace: Workspace = { things: new Map(), done: [] };
const transcript = () => new Transcript(file, clock);

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'holdfast-plan-'));
  file = join(folder, 'transcript.jsonl');
  workspace = { things: new Map(), done: [] };
});
afterEach(() => rmSync(folder, { recursive: true }));

describe('executing a plan', () => {
  it('does every step once and in order, and records what was read back', async () => {
    await executePlan(plan(step('a'), step('b', ['a']), step('c', ['b'])), workspace, transcript());
    expect(workspace.done).toEqual(['a', 'b', 'c']);
    const { lines } = parseTranscript(readFileSync(file, 'utf8'));
    expect(lines.map((line) => line.step)).toEqual(['begin', 'a', 'b', 'c', 'end']);
    expect(lines[1]).toMatchObject({ found: false, facts: { value: 1 } });
  });

  it('a second time changes nothing', async () => {
    const steps = plan(step('a'), step('b', ['a']));
    await executePlan(steps, workspace, transcript());
    const before = readFileSync(file, 'utf8');
    await executePlan(steps, workspace, transcript());
    expect(readFileSync(file, 'utf8')).toBe(before);
    expect(workspace.done).toEqual(['a', 'b']);
  });

  it('detects a step that was done but not recorded, and does not repeat it', async () => {
    workspace.killAfter = 'b';
    const steps = plan(step('a'), step('b', ['a']), step('c', ['b']));
    await expect(executePlan(steps, workspace, transcript())).rejects.toThrow('killed');
    expect(workspace.things.has('c')).toBe(false);
    delete workspace.killAfter;
    await executePlan(steps, workspace, transcript());
    expect(workspace.done).toEqual(['a', 'b', 'c']);
    const found = parseTranscript(readFileSync(file, 'utf8')).lines.map((line) => [line.step, line.found]);
    expect(found).toEqual([
      ['begin', false],
      ['a', false],
      ['b', true],
      ['c', false],
      ['end', false],
    ]);
  });

  it('stops at a condition that does not hold after a step, names it, and does not record the step', async () => {
    const run = executePlan(plan(step('a', [], 2), step('b', ['a'])), workspace, transcript());
    await expect(run).rejects.toMatchObject({
      code: 'alarm',
      message: expect.stringMatching(/^a: .*its value is 1/),
    });
    expect(transcript().lines.map((line) => line.step)).toEqual(['begin']);
  });

  it('does not continue the transcript of another plan', async () => {
    await executePlan(plan(step('a')), workspace, transcript());
    await expect(executePlan(plan(step('a'), step('b')), workspace, transcript())).rejects.toMatchObject({
      code: 'configuration',
    });
  });

  it('discards an incomplete last line of the transcript', async () => {
    const steps = plan(step('a'), step('b', ['a']));
    await executePlan(steps, workspace, transcript());
    const lines = readFileSync(file, 'utf8').split('\n');
    writeFileSync(file, `${lines.slice(0, 2).join('\n')}\n${lines[2]?.slice(0, 40)}`);
    await executePlan(steps, workspace, transcript());
    expect(transcript().lines.map((line) => line.step)).toEqual(['begin', 'a', 'b', 'end']);
    expect(workspace.done).toEqual(['a', 'b']);
  });
});

describe('a transcript', () => {
  it.each([
    ['a changed word', (lines: string[]) => lines.with(1, lines[1]!.replace('operator', 'observer'))],
    ['a line left out', (lines: string[]) => lines.toSpliced(1, 1)],
    ['two lines exchanged', (lines: string[]) => [lines[0]!, lines[2]!, lines[1]!, lines[3]!]],
    ['a line put in', (lines: string[]) => lines.toSpliced(2, 0, lines[1]!)],
    ['white space', (lines: string[]) => lines.with(1, lines[1]!.replace(':', ': '))],
    ['a member twice', (lines: string[]) => lines.with(1, lines[1]!.replace('{', '{"role":"observer",'))],
  ])('is refused with %s', async (_what, tamper) => {
    await executePlan(plan(step('a'), step('b', ['a'])), workspace, transcript());
    const lines = readFileSync(file, 'utf8').trimEnd().split('\n');
    expect(() => parseTranscript(`${tamper(lines).join('\n')}\n`)).toThrow(refused('malformed'));
  });
});
