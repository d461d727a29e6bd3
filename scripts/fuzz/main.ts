/**
 *   npm run fuzz -- [TARGET ...] [--seconds N] [--inputs N] [--keep]
 *
 * Fuzzes the targets of test/fuzz, guided by code coverage, for some seconds each (default: 60), and prints
 * dated totals. It stops fuzzing a target at the first input that breaks its rule, and writes the input to
 * test/fuzz/corpus/TARGET/, where the tests read it from then on. --keep also stores a few small inputs there
 * that reach more code.
 *
 * --inputs runs until all targets together have had that many. Each gets an equal part, or what it reads in
 * its seconds. The faster half then share the rest in the same way.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { asBytes } from '../../test/fuzz/parser.ts';
import { helpIfAsked } from '../lib/help.ts';
import { bundleTargets } from './bundle.ts';
import { dictionaryOf, keepSome } from './corpus.ts';
import { targets } from './targets.ts';

const ROOT = join(import.meta.dirname, '../..');
const INPUT_BYTES_MAX = 16_384;

helpIfAsked(import.meta.filename);
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seconds: { type: 'string', default: '60' },
    inputs: { type: 'string' },
    keep: { type: 'boolean', default: false },
  },
});
const names = positionals.length > 0 ? positionals : Object.keys(targets);
const unknown = names.find((name) => targets[name] === undefined);
const say = (what: string) => process.stderr.write(`fuzz: ${what}\n`);

if (unknown !== undefined) {
  say(`there is no target ${unknown}; there are: ${Object.keys(targets).join(', ')}`);
  process.exit(2);
}
if (![values.seconds, values.inputs ?? '1'].every((number) => /^[1-9]\d{0,8}$/.test(number))) {
  say('--seconds and --inputs take a whole number from 1 to 999999999');
  process.exit(2);
}

const engine = execFileSync(join(import.meta.dirname, 'engine/build.sh'), {
  encoding: 'utf8',
  stdio: ['ignore', 'pipe', 'inherit'],
}).trim();
const work = mkdtempSync(join(tmpdir(), 'holdfast-fuzzing-'));
const program = join(work, 'target.mjs');
const keptFor = (name: string) => join(ROOT, 'test/fuzz/corpus', name);
const tallies = names.map((name) => ({ name, inputs: 0, held: true }));
const total = () => tallies.reduce((sum, { inputs }) => sum + inputs, 0);
const left = () => Number(values.inputs ?? 0) - total();
try {
  symlinkSync(join(ROOT, 'node_modules'), join(work, 'node_modules'));
  await bundleTargets(engine, program);
  let round = tallies;
  do {
    const limit = values.inputs === undefined ? [] : [`-runs=${Math.ceil(left() / round.length)}`];
    for (const tally of round) await fuzz(tally, limit);
    const fastest = round.filter(({ held }) => held).sort((one, other) => other.inputs - one.inputs);
    round = fastest.slice(0, Math.ceil(fastest.length / 2));
  } while (left() > 0 && round.length > 0);
} finally {
  rmSync(work, { recursive: true, force: true });
}
const broken = tallies.filter(({ held }) => !held).map(({ name }) => name);
const outcome = broken.length === 0 ? 'nothing broke' : `these broke: ${broken.join(', ')}`;
const fewest = Math.min(...tallies.map(({ inputs }) => inputs));
say(
  `${new Date().toISOString().slice(0, 10)}: ${total()} inputs to ${names.length} targets, at least ${fewest} each; ${outcome}`,
);
process.exitCode = broken.length === 0 ? 0 : 1;

async function fuzz(tally: (typeof tallies)[number], limit: readonly string[]): Promise<void> {
  const { name } = tally;
  const at = (what: string) => join(work, name, what);
  const corpus = [at('found'), at('seeds'), keptFor(name)];
  for (const folder of [...corpus, at('least')]) mkdirSync(folder, { recursive: true });
  const seeds = ((await targets[name]?.seeds()) ?? []).map(asBytes);
  for (const [i, seed] of seeds.entries()) writeFileSync(join(at('seeds'), `${i}`), seed);
  const words = dictionaryOf(seeds);
  writeFileSync(at('words'), words);
  // libFuzzer refuses an empty dictionary.
  const dictionary = words === '' ? [] : [`-dict=${at('words')}`];
  const output = libFuzzer(name, [
    ...corpus,
    ...dictionary,
    `-max_total_time=${values.seconds}`,
    ...limit,
    '-reload=0',
  ]);
  const [done, inputs = 0, edges = 0] = /^#(\d+)\s+DONE\s+cov: (\d+)/m.exec(output) ?? [];
  const isFirst = tally.inputs === 0;
  tally.inputs += Number(inputs);
  tally.held = done !== undefined;
  say(
    tally.held
      ? `${name}: ${tally.inputs} inputs, ${edges} edges`
      : `${name} broke:\n${output.slice(-12_000)}`,
  );
  if (tally.held && values.keep && isFirst) {
    libFuzzer(name, ['-merge=1', at('least'), ...corpus]);
    keepSome(at('least'), keptFor(name), seeds);
  }
}

/** Runs libFuzzer, which itself saves any input that takes too much time or memory. @returns its output */
function libFuzzer(name: string, flags: readonly string[]): string {
  const bounds = [
    `-max_len=${INPUT_BYTES_MAX}`,
    '-timeout=60',
    '-report_slow_units=60',
    '-rss_limit_mb=2048',
  ];
  return spawnSync(program, [...flags, ...bounds, `-artifact_prefix=${keptFor(name)}/broken-`], {
    env: { ...process.env, TMPDIR: work, FUZZ_TARGET: name, FUZZ_KEPT: keptFor(name) },
    encoding: 'utf8',
    maxBuffer: 1 << 28,
    stdio: ['ignore', 'ignore', 'pipe'],
  }).stderr;
}
