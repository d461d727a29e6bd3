/**
 * The HTML of the verification page before its script runs: a form, and a place for the results. Built by
 * scripts/pages.
 */
import { BRAND, htmlPage, Markup, markup } from '../evidence/html.ts';

const TITLE = 'Check the keys of a backup vault';

const BODY: Markup = markup`<main class="page">
<header class="stack tight">
${BRAND}
<h1>${TITLE}</h1>
<p class="lead">A vault keeps the key of your backup. This page checks whose vault it is, and who vouches for it.</p>
</header>
<noscript><p class="notice" data-tone="warn">This page needs scripts. VERIFY.txt beside it has every check as a command.</p></noscript>
<div id="results" class="stack results"></div>
<form id="form" class="card" novalidate>
<div class="field">
<label for="address">Address of the vault</label>
<p class="hint" id="address-hint">Its operator publishes it. Or paste a link that somebody gave you.</p>
<input id="address" type="text" inputmode="url" autocapitalize="none" spellcheck="false" placeholder="https://evidence.example.org" aria-describedby="address-hint address-error">
<p class="error" id="address-error" role="alert"></p>
</div>
<div class="row">
<button class="primary" type="submit">Check</button>
<label class="button" for="code">Scan a code</label>
<input class="unseen" id="code" type="file" accept="image/*" capture="environment">
</div>
<details>
<summary>More choices</summary>
<div class="stack choices">
<div class="field">
<label for="root">A trust file (root.json), if somebody gave you one</label>
<p class="hint">It says who may vouch for the vault. With one that you trust, you need not compare the safety number.</p>
<input id="root" type="file">
</div>
<div class="field">
<label for="file">The vault's keys as a file (bundle.json), in place of an address</label>
<input id="file" type="file">
</div>
<div class="field">
<label for="min-cosigners">How many observers (cosigners) must have signed the public list of keys</label>
<input id="min-cosigners" type="number" value="1" min="0" max="32">
</div>
<label class="choice"><input id="simulated" type="checkbox"> <span>Accept keys that are kept in software, without security hardware</span></label>
</div>
</details>
</form>
<p class="muted small">This page sends nothing about you. It asks only the address that you give, and the vault's computers and log that are named there.</p>
</main>`;

const OWN_STYLE = `
.results:empty { display: none; }
.results, .page:has(#outcome) { gap: var(--space-3); }
/* The verdict and its limits must fit one phone screen. */
.page:has(#outcome) { padding-block-start: var(--space-3); }
.page:has(#outcome) header .lead { display: none; }
.page:has(#outcome) header { display: flex; align-items: center; justify-content: space-between; gap: var(--space-4); }
.page:has(#outcome) .brand { min-height: 0; }
.page:has(#outcome) h1 { color: var(--muted); font-size: var(--text-small); font-weight: 400; text-align: end; }
.results .verdict { font-size: 1rem; }
.results .verdict:focus-visible { outline: none; }
.results .card { gap: var(--space-2); }
.results h2 { font-size: var(--title-3); }
.results .row > button { flex: 1; padding-inline: var(--space-3); }
.safety-number { display: grid; grid-template-columns: repeat(4, max-content); column-gap: 1.25ch; font: 1.25rem/1.4 var(--mono); }
@media (max-width: 30rem) {
  .results p { line-height: 1.4; }
  .results .card, .results .verdict { padding-block: var(--space-3); }
  .results .verdict > .mark { font-size: 1.125rem; }
  .safety-number { font-size: 1.125rem; }
}
@media (max-width: 18em) {
  .page:has(#outcome) header { display: grid; gap: var(--space-2); }
  .page:has(#outcome) h1 { text-align: start; }
  .safety-number { grid-template-columns: repeat(2, max-content); }
  .results .row > button { flex-basis: 100%; }
  .choice { flex-wrap: wrap; }
}
.choices { padding-block-start: var(--space-4); }
.error:empty { display: none; }
.code { width: min(100%, 16rem); border-radius: var(--radius); }
#code:focus-visible + *, .row:has(#code:focus-visible) label { outline: 3px solid var(--accent); outline-offset: 2px; }
`;

/**
 * Builds the page as one file that loads nothing, and may run only this script.
 * @param style the CSS that all pages share
 * @param digest SHA-256 of the script in base64
 */
export function verifyPage(script: string, digest: string, style: string): string {
  const policy = [
    "default-src 'none'",
    "style-src 'unsafe-inline'",
    'font-src data:',
    `script-src 'sha256-${digest}'`,
    // Allow any HTTPS address that the user types, and a development fleet on this machine.
    "connect-src https: http://127.0.0.1:* 'self'",
    "form-action 'none'",
    "base-uri 'none'",
  ].join('; ');
  return htmlPage({
    title: TITLE,
    body: markup`${BODY}\n<script>${new Markup(script)}</script>`,
    policy,
    style: `${style}${OWN_STYLE}`,
  });
}
