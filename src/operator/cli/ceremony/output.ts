/** Prints the result of `holdfast ceremony verify`, and the progress of `holdfast ceremony run`. */

import { print, say } from '#platform/output';
import { printTable } from '#platform/table';
import type { Progress } from '../../ceremony/run/execute.ts';
import { wordRows } from '../../ceremony/transcript/transcript.ts';
import type { VerifiedTranscript } from '../../ceremony/transcript/verify.ts';

interface Context {
  /** Files that were compared with the results of the transcript. */
  readonly compared: readonly string[];
  /** Files that the transcript produces, but that are missing from its folder. */
  readonly missing: readonly string[];
  /** Signers whose keys the caller passed. */
  readonly known: readonly string[];
}

export function showVerified(
  {
    plan,
    sameWords,
    lines,
    head,
    begunMs,
    endedMs,
    found,
    exceptions,
    corrections,
    signers,
    attendance,
    files,
    entry,
  }: VerifiedTranscript,
  context: Context,
): void {
  const time = (ms: number): string => new Date(ms).toISOString();
  print(
    `The transcript is intact: ${lines} lines, plan ${plan}, performed ${time(begunMs)} to ${time(endedMs)}.`,
  );
  print(`Digest of its last line:  ${head}`);
  if (signers.length > 0) for (const row of wordRows(head)) print(`  ${row}`);
  if (!sameWords)
    print(
      'This version words the plan differently. The script of the version that performed it has what people confirmed.',
    );
  if (signers.length === 0)
    print(
      'Nobody signed the transcript: this plan is for development, and anyone with the folder can make another one.',
    );
  else {
    print('');
    printTable(
      ['SIGNED BY', 'ROLE', 'SIGNATURES', 'KEY', ''],
      signers.map(({ name, role, signatures, key }) => [
        { text: name },
        { text: role },
        { text: `${signatures}` },
        { text: key },
        context.known.includes(name)
          ? { text: 'as you know it', colour: 'green' }
          : { text: 'compare it with what you know', colour: 'yellow' },
      ]),
    );
  }
  print('');
  for (const sentence of attendance) print(sentence);
  if (exceptions.length === 0) print('Exceptions: none.');
  else print(`Exceptions, ${exceptions.length}:`);
  for (const { line, by, about, text, must } of exceptions) {
    print(`  line ${line}, ${about}: ${text}  (${by.name}, ${by.role})`);
    if (must !== undefined) print(`    not as it must be: ${must}`);
  }
  for (const { line, changes } of corrections) print([`Corrected in line ${line}:`, ...changes].join('\n  '));
  if (found.length > 0) print(`Found done when reading back, before it was recorded: ${found.join(', ')}`);
  for (const file of Object.keys(files))
    print(`Follows from it:          ${file}${fileStatus(file, context)}`);
  if (entry !== undefined) print(`Entry that follows:       ${entry.digest}`);
  for (const { fleet } of entry?.fleets ?? []) print(`Fleet:                    ${fleet.id}`);
}

function fileStatus(file: string, { compared, missing }: Context): string {
  if (compared.includes(file)) return ', the same as the one at hand';
  return missing.includes(file)
    ? ', WHICH IS MISSING in this folder: "holdfast ceremony run" writes it again'
    : '';
}

const END = {
  kept: 'on record already',
  found: 'already done, and now on record',
  done: 'done, and on record',
} as const;

export function showStep({ number, steps, title, status, instructions, checked }: Progress): void {
  if (status === 'begun') {
    say(`\n=== Step ${number + 1} of ${steps}: ${title}`);
    if (instructions !== undefined) say(`    ${instructions}`);
    return;
  }
  say(`    ${END[status]}${checked === undefined ? '' : `, checks passed: ${checked}`}`);
}
