/**
 * The manual and the alerts give the advice that the programs give (base/remedies.ts).
 * `vitest run test/docs/remedies.test.ts --update` writes it into them.
 */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { EXPIRIES, type Problem, REMEDIES } from '../../src/protocol/base/remedies.ts';
import { ROOT, readPage } from './pages.ts';

const PAGE = 'docs/troubleshooting.md';
const ALERTS = 'deploy/alerts.yml';

/** The sections whose heading does not begin with the name of their problem. */
const HEADINGS: Partial<Record<Problem, string>> = {
  'certificate-expired': '`certificate-ends` or `certificate-expired`',
  'node-silent': 'A node does not answer',
  'metrics-absent': 'Prometheus gets no metrics',
  'not-ready': 'A node is not ready',
  'too-few-peers': 'A node reaches too few others',
  'metrics-unreadable': 'The metrics of a node cannot be read',
  'catching-up': 'A node catches up',
  starting: "The node's membership is `starting`",
  replaced: "The node's membership is `replaced`",
  quarantined: "The node's membership is `quarantined`",
  'database-certificate-ends': 'The certificate of the database ends',
  'entry-ends': 'The fleet entry ends',
  'root-ends': 'The root expires',
  'shares-missing': 'Shares are missing',
  'records-lost': 'Records are lost',
  overloaded: 'The fleet is overloaded',
  'spare-missing': 'A spare is missing',
  'spare-behind': 'A spare is behind',
  'snapshot-old': 'The last snapshot is old',
  'snapshot-overdue': 'A snapshot has outlived its retention',
  'authority-ends': 'A certificate authority ends',
  'drill-old': 'A drill is due',
};
const PROBLEMS = Object.keys(REMEDIES) as Problem[];
const headingOf = (problem: Problem): string => HEADINGS[problem] ?? `\`${problem}\``;
const sections = readPage(PAGE).split(/^(?=##+ )/m);
const sectionOf = (problem: Problem): string | undefined =>
  sections.find((section) => section.startsWith(`### ${headingOf(problem)}`));

const ADVICE = /^\*\*Do:\*\*(?:.+\n?)*/m;

function paragraph(remedy: string): string {
  const text = `**Do:** ${remedy.replaceAll('"', '`')}`;
  return text.replace(/(.{1,100})(?: |$)/g, '$1\n');
}

/** As the formatter writes a string of YAML. */
const quoted = (text: string): string =>
  text.includes('"') ? `'${text.replaceAll("'", "''")}'` : `"${text}"`;

test.each(PROBLEMS)('%s has a section with advice', (problem) => {
  expect(sectionOf(problem)).toMatch(ADVICE);
});

test('each troubleshooting section gives the advice of the table, and no other section gives any in that form', () => {
  const written = sections.map((section) => {
    const problem = PROBLEMS.find((one) => sectionOf(one) === section);
    return section.replace(ADVICE, problem === undefined ? '' : paragraph(REMEDIES[problem]));
  });
  return expect(written.join('')).toMatchFileSnapshot(join(ROOT, PAGE));
});

test('each alert gives the advice of the section that it names', () => {
  const written = readPage(ALERTS).replace(
    /^( +)summary: .*See "(.*)"\.'\n(?: +description: .*\n)?/gm,
    (lines: string, indent: string, named: string) => {
      const problem = PROBLEMS.find((one) => headingOf(one) === named.replaceAll("''", "'"));
      if (problem === undefined) throw new Error(`no problem has the section ${named}`);
      return `${lines.split('\n')[0]}\n${indent}description: ${quoted(REMEDIES[problem])}\n`;
    },
  );
  return expect(written).toMatchFileSnapshot(join(ROOT, ALERTS));
});

test.each<[keyof typeof EXPIRIES, string]>([
  ['tls', 'HoldfastCertificateEnds'],
  ['database', 'HoldfastDatabaseCertificateEnds'],
  ['authority', 'HoldfastAuthorityEnds'],
  ['cosignatures', 'HoldfastCosignaturesEnd'],
  ['entry', 'HoldfastEntryEnds'],
  ['root', 'HoldfastRootEnds'],
])('the manual and the alerts warn of the expiry of %s as early as the programs do', (kind, alert) => {
  const { warnDays } = EXPIRIES[kind];
  expect(readPage('docs/operate/monitoring.md')).toMatch(new RegExp(`\`${alert}\` (\\||fires) ${warnDays} `));
  expect(readPage(ALERTS)).toMatch(new RegExp(`alert: ${alert}\n +expr: .* < ${warnDays} \\* 86400`));
});
