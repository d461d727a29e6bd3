/** The operator's page before its script runs. Built by scripts/pages, served by `holdfast operator page`. */
import { BRAND, htmlPage, Markup, markup } from '#transparency/evidence';

const BODY = markup`<main class="page wide">
<header class="stack tight">
${BRAND}
<h1>Fleet status</h1>
<p class="muted" id="subtitle">Asking the nodes ...</p>
</header>
<noscript><p class="notice" data-tone="warn">This page needs scripts. The nodes' metrics have the same numbers.</p></noscript>
<div id="now" class="stack"></div>
<div id="plots" class="tiles" hidden></div>
<div id="endings"></div>
<p class="muted small">Each point of a plot stands for ten minutes. These are numbers of nodes and of all accounts together: nothing here identifies anybody.</p>
</main>`;

const OWN_STYLE = `
.page { gap: var(--space-5); padding-block-start: var(--space-4); }
#now { gap: var(--space-5); }
#plots .card { align-content: start; }
#plots h2 { font-size: var(--title-3); }
.plot {
  min-width: 0;
  /* The two lines of a plot differ in hue also for people who confuse red and green. */
  --plot-blue: light-dark(#0b62c4, #6cb2ff);
  --plot-orange: light-dark(#d96f00, #ffb04d);
  --plot-red: light-dark(#c8173c, #ff7088);
  --plot-teal: light-dark(#008f9c, #4fd6e0);
  --plot-purple: light-dark(#7a3fc4, #c5a0ff);
}
.u-legend { text-align: start; font-size: var(--text-small); }
.u-legend th, .u-legend td { padding: 0 var(--space-3) 0 0; border: 0; }
`;

/**
 * Builds the page's HTML.
 * @param digest SHA-256 of the script in base64
 */
export function fleetPage(script: string, digest: string, style: string): string {
  const policy = `default-src 'none'; style-src 'unsafe-inline'; font-src data:; script-src 'sha256-${digest}'; connect-src 'self'; form-action 'none'; base-uri 'none'`;
  const body = markup`${BODY}\n<script>${new Markup(script)}</script>`;
  return htmlPage({ title: 'Fleet status', body, policy, style: `${style}${OWN_STYLE}` });
}
