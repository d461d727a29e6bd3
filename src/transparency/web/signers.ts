/** Renders who signed the vault's keys, and what each of them is there for. */
import { card, element } from '#platform/web-ui';
import { escapeInvisible } from '#protocol/base';
import type { Finding } from '../audit/report.ts';

/** @returns undefined unless the finding is about a signature */
function describeSigner({ name, message, evidence }: Finding): string | undefined {
  switch (name) {
    case 'release':
      return `The operator, who runs the vault, signed that these are its keys (${evidence['signers']}).`;
    case 'operator':
      return `The operator also signed that the list has only its own (${evidence['name']}).`;
    case 'witness':
      return 'operatorRunsLog' in evidence
        ? `The operator keeps the list itself (${evidence['name']}), so nobody else checks a key before it is listed.`
        : `The keeper of the list checked the keys, and added them (${evidence['name']}).`;
    case 'third-parties':
      return describeObservers(message);
    default:
      return undefined;
  }
}

/** @param message of the check, which alone names those who signed */
function describeObservers(message: string): string {
  const [, names] = /signed the log: (.+?)\.(?: |$)/.exec(message) ?? [];
  if (names === undefined) return 'You chose not to require an observer of the list.';
  const observers = names.includes(', ') ? 'Observers' : 'An observer';
  return `${observers} signed that nothing was taken off the list, or changed in it (${names}).`;
}

/** Each sentence builds on the one before. */
const ORDER = ['release', 'operator', 'witness', 'third-parties'];

export function signersCard(findings: readonly Finding[]): HTMLElement[] {
  const sentences = ORDER.flatMap((wanted) => findings.filter(({ name }) => name === wanted))
    .filter(({ result }) => result === 'good' || result === 'noted')
    .flatMap((found) => describeSigner(found) ?? []);
  if (sentences.length === 0) return [];
  const made = card(
    'Who signed',
    element(
      'p',
      {},
      "A vault's keys go on a public list, so that nobody can be shown different ones in secret.",
    ),
    element('ul', {}, ...sentences.map((text) => element('li', {}, escapeInvisible(text)))),
    element(
      'p',
      { class: 'muted small' },
      'The operator chose the signers and their names. A name does not show who is behind it.',
    ),
  );
  made.id = 'signers';
  return [made];
}
