/** The report of `holdfast doctor` fits a terminal, and stays one line for each finding in a pipe. */
import { Writable } from 'node:stream';
import { expect, test, vi } from 'vitest';
import { printReport } from '../../../src/operator/cli/doctor-output.ts';
import { Report } from '../../../src/operator/report.ts';
import { REMEDIES } from '../../../src/protocol/base/remedies.ts';

const report = new Report();
report.add('ok', 'node-1', 'ready');
report.add('error', 'clock of vault-3.fleet.example.org:8443', 'it is 93 s ahead', REMEDIES['clock-differs']);
report.duties.push({
  level: 'warning',
  what: 'last drill of node-2: none',
  otherwise: 'a dead spare goes unnoticed',
  command: 'holdfast deploy drill node-2 SNAPSHOT',
});

/** @param columns undefined for a pipe */
function printed(columns?: number, shown = report): string {
  let text = '';
  const stream = new Writable({
    write(chunk: Buffer, _encoding, done): void {
      text += chunk.toString();
      done();
    },
  });
  const terminal = { isTTY: columns !== undefined, columns, getColorDepth: () => 1 };
  const stdout = Object.assign(stream, terminal) as unknown as typeof process.stdout;
  using _stdout = vi.spyOn(process, 'stdout', 'get').mockReturnValue(stdout);
  printReport(shown);
  return text;
}

test('doctor uses 80 columns in a terminal that does not report its width', () => {
  expect(printed(0)).toBe(printed(80));
  expect(printed(80)).toMatchInlineSnapshot(`
    "         CHECK                    RESULT
    ok       node-1                   ready
    error    clock of                        it is 93 s ahead
             vault-3.fleet.example.org:8443
                                      next: Set the clock of this node, and find out
                                      why its time service failed.

             DUTY                     DUE
    warning  last drill of node-2:    now
             none                     otherwise: a dead spare goes unnoticed
                                      how: holdfast deploy drill node-2 SNAPSHOT

    Errors: 1. Warnings: 1.
    "
  `);
});

test.each([60, 72, 100, 130])(
  "in %i columns every line of doctor's output fits, and no word is lost",
  (columns) => {
    const text = printed(columns);
    expect(text.split('\n').filter((line) => line.length > columns)).toEqual([]);
    const words =
      printed()
        .replace(/OTHERWISE|HOW/g, '')
        .match(/\S+/g) ?? [];
    expect(text.match(/\S+/g)).toEqual(expect.arrayContaining(words));
  },
);

test('doctor does not wrap lines in a pipe, or in a terminal that is wide enough', () => {
  expect(printed()).toContain(`next: ${REMEDIES['clock-differs']}\n`);
  expect(printed()).toMatch(/^warning +last drill of node-2: none +now +a dead spare .* SNAPSHOT$/m);
  expect(printed(300)).toBe(printed());
});

test("a node's answer cannot send control codes to the terminal", () => {
  const hostile = new Report();
  hostile.add('error', 'node-1', `\x1b[2J${' and so on'.repeat(20)}`);
  expect(printed(80, hostile)).not.toContain('\x1b[2J');
});
