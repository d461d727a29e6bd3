/**
 * Prints the report of `holdfast doctor`. A terminal gets lines that fit its width. A pipe gets each finding
 * and each duty on one line, for grep and for logs.
 */
import { styleText } from 'node:util';
import { Help } from 'commander';
import { plainLine, print, printStyled } from '#platform/output';
import { type Cell, printTable } from '#platform/table';
import type { Duty, Finding, Level, Report } from '../report.ts';

/** The width for terminals that report zero columns. */
const DEFAULT_COLUMNS = 80;
const GAP = '  ';
const LEVEL_COLUMNS = 'warning'.length + GAP.length;
const COLOURS = { ok: 'green', warning: 'yellow', error: 'red' } as const;

/** A table row. `level` is undefined in a heading, and in a row that continues the one above. */
type Row = readonly [level: Level | undefined, ...texts: string[]];

function findingRows({ level, subject, message, next }: Finding): Row[] {
  // Split a message about the deployment file into rows, because it has one problem per line.
  const texts = subject === 'file' ? message.split('\n') : [message];
  const rows = texts.map((text): Row => [level, subject, text]);
  return next === undefined ? rows : [...rows, [undefined, '', `next: ${next}`]];
}

const dueOf = ({ level, due }: Duty): string => due?.slice(0, 10) ?? (level === 'ok' ? '-' : 'now');

const dutyRow = (duty: Duty): Row => [duty.level, duty.what, dueOf(duty), duty.otherwise, duty.command];

/** Formats a duty on several lines, for a terminal that has no room for four columns of sentences. */
const stackedDutyRow = (duty: Duty): Row => [
  duty.level,
  duty.what,
  `${dueOf(duty)}\notherwise: ${duty.otherwise}\nhow: ${duty.command}`,
];

function widthsOf(headings: readonly string[], rows: readonly Row[]): number[] {
  return headings.map((heading, i) =>
    Math.max(heading.length, ...rows.map((row) => row[i + 1]?.length ?? 0)),
  );
}

function fits(headings: readonly string[], rows: readonly Row[], columns: number): boolean {
  const textColumns = widthsOf(headings, rows).reduce((sum, width) => sum + width);
  return LEVEL_COLUMNS + textColumns + GAP.length * (headings.length - 1) <= columns;
}

function printUnwrapped(headings: readonly string[], rows: readonly Row[]): void {
  const cellsOf = ([level, ...texts]: Row): Cell[] => [
    level === undefined ? { text: '' } : { text: level, colour: COLOURS[level] },
    ...texts.map((text) => ({ text })),
  ];
  printTable(['', ...headings], rows.map(cellsOf));
}

const wrapper = Object.assign(new Help(), { minWidthToWrap: 1 });

/** Wraps text to a width. A longer word is not broken, so that a path or an address can be copied. */
const wrap = (text: string, columns: number): string[] =>
  text.split('\n').flatMap((line) => wrapper.boxWrap(plainLine(line), columns).split('\n'));

function levelCell(level: Level | undefined): string {
  const padded = (level ?? '').padEnd(LEVEL_COLUMNS);
  return level === undefined ? padded : styleText(COLOURS[level], padded, { stream: process.stdout });
}

/** Prints a table with two columns of text. The first gets at most a third of the room. */
function printWrapped(headings: readonly string[], rows: readonly Row[], columns: number): void {
  const room = columns - LEVEL_COLUMNS - GAP.length;
  const [widest = 0] = widthsOf(headings, rows);
  const leftColumns = Math.min(widest, Math.floor(room / 3));
  for (const [level, left = '', right = ''] of [[undefined, ...headings] satisfies Row, ...rows]) {
    const leftLines = wrap(left, leftColumns);
    // Widen the left column for a long word, such as a host name, and narrow the right column to match.
    const rowColumns = Math.max(leftColumns, ...leftLines.map((line) => line.length));
    const rightLines = wrap(right, room - rowColumns);
    for (let i = 0; i < Math.max(leftLines.length, rightLines.length); i++) {
      const text = `${(leftLines[i] ?? '').padEnd(rowColumns)}${GAP}${rightLines[i] ?? ''}`;
      printStyled(`${levelCell(i === 0 ? level : undefined)}${text}`.trimEnd());
    }
  }
}

function printFindings(findings: readonly Finding[], columns: number): void {
  const headings = ['CHECK', 'RESULT'];
  const rows = findings.flatMap(findingRows);
  if (fits(headings, rows, columns)) printUnwrapped(headings, rows);
  else printWrapped(headings, rows, columns);
}

function printDuties(duties: readonly Duty[], columns: number): void {
  const headings = ['DUTY', 'DUE', 'OTHERWISE', 'HOW'];
  const rows = duties.map(dutyRow);
  if (fits(headings, rows, columns)) printUnwrapped(headings, rows);
  else printWrapped(['DUTY', 'DUE'], duties.map(stackedDutyRow), columns);
}

export function printReport({ findings, duties, errors }: Report): void {
  const columns = process.stdout.isTTY ? process.stdout.columns || DEFAULT_COLUMNS : Infinity;
  printFindings(findings, columns);
  if (duties.length > 0) {
    print('');
    printDuties(duties, columns);
  }
  const warnings = [...findings, ...duties].filter(({ level }) => level === 'warning').length;
  print(`\nErrors: ${errors}. Warnings: ${warnings}.`);
}
