/**
 * Runs spin on the models in this folder: through all their states, or along one trace.
 * @needs model
 */
import { execFile } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

export type Model = 'guesses' | 'registrations' | 'rejoin' | 'resync';
type Run = (program: string, ...argv: readonly string[]) => Promise<string>;

/** Writes model.pml into a new folder, and lets `work` run programs there. */
async function withModel<T>(
  model: Model,
  definitions: readonly string[],
  more: string,
  work: (run: Run) => Promise<T>,
): Promise<T> {
  const cwd = await mkdtemp(join(tmpdir(), 'holdfast-model-'));
  const head = definitions.map((one) => `#define ${one.replace('=', ' ')}\n`).join('');
  try {
    await writeFile(
      join(cwd, 'model.pml'),
      `${head}#include "${join(import.meta.dirname, model)}.pml"\n${more}\n`,
    );
    return await work(
      async (program, ...argv) =>
        (await promisify(execFile)(program, argv, { cwd, maxBuffer: 1 << 26 })).stdout,
    );
  } finally {
    await rm(cwd, { recursive: true });
  }
}

const SOUGHT = {
  'bad states': { cc: ['-DSAFETY'], pan: [] },
  cycles: { cc: ['-DNOREDUCE'], pan: ['-a'] },
  'fair cycles': { cc: ['-DNOREDUCE', '-DNFAIR=3'], pan: ['-a', '-f'] },
};

/** @returns how many states there are, and what spin says of the first run that breaks an invariant */
export function search(
  model: Model,
  definitions: readonly string[],
  sought: keyof typeof SOUGHT = 'bad states',
) {
  return withModel(model, definitions, '', async (run) => {
    await run('spin', '-a', 'model.pml');
    // A planted fault is found in less time than gcc takes to compile the search.
    const compiler = definitions.some((one) => one.startsWith('FAULT')) ? 'tcc' : 'gcc';
    await run(compiler, '-O1', ...SOUGHT[sought].cc, '-DMEMLIM=4096', '-o', 'pan', 'pan.c');
    const output = await run('./pan', '-m1000000', '-w22', '-n', ...SOUGHT[sought].pan);
    const states = Number(/(\S+) states, stored/.exec(output)?.[1]);
    if (!output.includes('errors: 0')) return { states, broken: /pan:1: (.*)/.exec(output)?.[1] ?? output };
    // A search that found nothing counts only if it saw everything.
    if (/Search not completed|depth too small/.test(output)) throw new Error(output);
    return { states, broken: undefined };
  });
}

/** Values by their expression in the model. */
export type State = Readonly<Record<string, number>>;

/** What a member was asked to do, as steps of the model, and the state of the code afterwards. */
export interface Event {
  readonly member: number;
  readonly steps: readonly string[];
  readonly state: State;
}

/**
 * Takes the steps of a trace in a model. A step that the model does not allow changes nothing, like a refused
 * request.
 * @returns the state of the model after each event
 */
export function replay(
  model: Model,
  definitions: readonly string[],
  trace: readonly Event[],
): Promise<readonly State[]> {
  const names = Object.keys(trace[0]?.state ?? {});
  const kinds = [...new Set(trace.flatMap(({ steps }) => steps))];
  const call = (name: string) => `run ${name}(); _nr_pr == 1;`;
  const program = [
    'byte actor;',
    '#define _pid actor',
    // A model with a fault must go on, so that it shows where it differs from the code.
    '#define assert(invariant) skip',
    ...kinds.map((step, i) => `proctype Step${i}() { if ${step} :: else fi }`),
    `proctype Show() { printf("state${' %d'.repeat(names.length)}\\n", ${names.join(', ')}) }`,
    'init {',
    ...trace.flatMap(({ member, steps }) => [
      `actor = ${member};`,
      ...steps.map((step) => call(`Step${kinds.indexOf(step)}`)),
      call('Show'),
    ]),
    '}',
  ];
  return withModel(model, ['REPLAY', ...definitions], program.join('\n'), async (run) => {
    const lines = [...(await run('spin', '-T', '-n1', 'model.pml')).matchAll(/^state (.*)/gm)];
    return lines.map(([, values = '']) =>
      Object.fromEntries(values.split(' ').map((value, i) => [names[i], Number(value)])),
    );
  });
}
