/** Renders the controls with which the person compares the safety number of their app with the vault's. */
import { button, element } from '#platform/web-ui';
import { withLatinDigits } from '#protocol/base';
import { safetyNumber } from '#protocol/fingerprints';
import type { EntryFleet } from '#protocol/fleet';
import type { Compared } from './verdict.ts';

const WHERE =
  "Look in your backup app's settings. In Holdfast's web client, it is under Security, at the bottom of the first page.";

export function compareElements(
  { fleet }: EntryFleet,
  onCompared: (result: Compared) => void,
): HTMLElement[] {
  const expected = safetyNumber(fleet.id).join('');
  const input = element('input', {
    id: 'number',
    inputmode: 'numeric',
    autocomplete: 'off',
    'aria-describedby': 'number-hint number-error',
  }) as HTMLInputElement;
  const error = element('p', { class: 'error', id: 'number-error', role: 'alert' });
  const form = element(
    'form',
    { class: 'stack tight' },
    element(
      'div',
      { class: 'field' },
      element('label', { for: 'number' }, 'Paste your own safety number'),
      element('p', { class: 'hint', id: 'number-hint' }, WHERE),
      input,
      error,
    ),
    element('button', { class: 'primary' }, 'Compare'),
  );
  form.addEventListener('submit', (event) => {
    event.preventDefault();
    const digits = withLatinDigits(input.value).replace(/\D/g, '');
    if (digits.length === expected.length) return onCompared(digits === expected ? 'the same' : 'different');
    // A number that was copied in part says nothing about the vault.
    error.textContent = `A safety number has ${expected.length} digits, and this has ${digits.length}. Copy all of it.`;
    input.setAttribute('aria-invalid', 'true');
    input.focus();
  });
  return [
    form,
    element('p', { class: 'muted small' }, 'Or compare all digits by eye:'),
    element(
      'div',
      { class: 'row' },
      button('It matches', '', () => onCompared('the same')),
      button('It differs', '', () => onCompared('different')),
    ),
  ];
}
