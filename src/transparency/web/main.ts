/**
 * The script of the page that verifies: the audit of src/transparency/audit, with the browser's own fetch. Nothing
 * that it reads becomes markup. Bundled into one file by scripts/pages, which puts its digest into the page's
 * content security policy.
 *
 * The audit starts by itself if an address is known: from the link that opened the page, or because the page
 * is served beside published evidence.
 */

import { button, element, verdict } from '#platform/web-ui';
import { escapeInvisible, HoldfastError, sentence } from '#protocol/base';
import { type AuditInput, runAudit } from './audit.ts';
import { parseLink } from './link.ts';
import { readQrCode } from './qr-code.ts';
import { reportElements } from './report.ts';
import { MissingFile } from './source.ts';
import { type Compared, IF_INCOMPLETE } from './verdict.ts';

const byId = (id: string): HTMLInputElement => document.getElementById(id) as HTMLInputElement;
const textOf = (id: string): Promise<string> | undefined => byId(id).files?.[0]?.text();

/**
 * The number of the latest request. Only that request may show a result, because an earlier one can finish later.
 */
let latest = 0;
/** The address or link that last had a vault's keys. A wrong address leads back to it. */
let lastFound: string | undefined;

async function check(input: AuditInput): Promise<void> {
  latest += 1;
  const mine = latest;
  const show = (...parts: readonly HTMLElement[]) => {
    if (mine !== latest) return;
    byId('results').replaceChildren(...parts);
    document.getElementById('outcome')?.focus({ preventScroll: true });
    window.scrollTo(0, 0);
  };
  show(
    element('p', { role: 'status' }, 'Asking the vault ...'),
    element('progress', { 'aria-label': 'Asking the vault' }),
  );
  try {
    const typed = byId('address').value;
    const audit = await runAudit(input);
    if (input.bundle === undefined) lastFound = typed;
    const again = button('Check something else', '', showForm);
    const onAllowSimulated = () => {
      byId('simulated').checked = true;
      void check({ ...input, allowSimulated: true });
    };
    const render = (compared: Compared): void =>
      show(
        ...reportElements({
          examined: audit,
          address: input.bundle === undefined ? input.address : undefined,
          compared,
          onCompared: render,
          onAllowSimulated,
        }),
        element('div', { class: 'row' }, again),
      );
    if (mine === latest) byId('form').hidden = true;
    render('not yet');
  } catch (error) {
    // Fail closed: show any exception as an unknown outcome, never as a good one.
    const failed = explainFailure(error);
    failed.id = 'outcome';
    failed.tabIndex = -1;
    failed.dataset['outcome'] = 'unknown';
    if (mine === latest) byId('form').hidden = false;
    show(failed, ...wayBack());
  }
}

/** Offers the address that worked before, which the person has overwritten in the form. */
function wayBack(): HTMLElement[] {
  const address = lastFound;
  if (address === undefined || address === byId('address').value) return [];
  const goBack = () => {
    byId('address').value = address;
    void submit();
  };
  return [element('div', { class: 'row' }, button('Back to the vault that you checked before', '', goBack))];
}

function showForm(): void {
  byId('form').hidden = false;
  byId('address').focus();
}

function explainFailure(error: unknown): HTMLElement {
  const paragraphs = (...texts: readonly string[]) =>
    texts.map((text) => element('p', {}, escapeInvisible(text)));
  if (error instanceof MissingFile) {
    const missing = `The file ${error.path} is missing, or the server did not send it.`;
    return verdict('warn', 'The check could not finish', ...paragraphs(missing, IF_INCOMPLETE));
  }
  if (error instanceof HoldfastError) {
    const damaged = `What is published here is damaged. ${sentence(error.message)}`;
    return verdict(
      'warn',
      'The check could not finish',
      ...paragraphs(damaged, 'Ask whoever runs the vault.'),
    );
  }
  const why = error instanceof Error ? error.message : 'unknown';
  return verdict(
    'warn',
    'There is nothing to check here',
    ...paragraphs(
      'Check the address below. It may be wrong, or the server may be down or may not let web pages read it.',
      `This browser may also not know its certificate, as with a vault for development: then use its published evidence. (${why})`,
    ),
  );
}

function showError(message: string): void {
  byId('address-error').textContent = message;
  byId('address').setAttribute('aria-invalid', `${message !== ''}`);
}

/** Runs the audit with the form's values. */
async function submit(): Promise<void> {
  const bundle = await textOf('file');
  const rootFile = await textOf('root');
  const request = parseLink(byId('address').value);
  showError(
    request === undefined && bundle === undefined
      ? 'This is not an address. Type one such as https://evidence.example.org'
      : '',
  );
  if (request === undefined && bundle === undefined) return byId('address').focus();
  const choices = {
    minCosigners: Number(byId('min-cosigners').value),
    allowSimulated: byId('simulated').checked,
  };
  await check({ ...request, bundle, rootFile, ...choices });
}

async function scan(): Promise<void> {
  const picture = byId('code').files?.[0];
  if (picture === undefined) return;
  try {
    byId('address').value = await readQrCode(picture);
    await submit();
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    showError(sentence(error.message));
  }
}

/**
 * Starts the audit if an address is known. It puts the whole link into the field, not only its address, because the
 * link also names the root.
 */
function begin(): void {
  const linked = parseLink(location.hash) === undefined ? '' : location.hash;
  const beside = location.protocol === 'file:' ? '' : new URL('.', location.href).href;
  byId('address').value = linked || beside;
  if (byId('address').value !== '') void submit();
}

byId('form').addEventListener('submit', (event) => {
  event.preventDefault();
  void submit();
});
byId('code').addEventListener('change', () => void scan());
window.addEventListener('hashchange', begin);
begin();
