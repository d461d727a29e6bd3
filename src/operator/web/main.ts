/** The script of the operator's page. It fetches the overview regularly and shows it. It changes nothing. */

import { element, verdict } from '#platform/web-ui';
import type { Overview } from '../status-page/overview.ts';
import { expiryCard, statusElements } from './cards.ts';
import { makePlots } from './plots.ts';
import { update, updateText } from './update.ts';

const EVERY_MS = 15_000;

const byId = (id: string): HTMLElement => document.getElementById(id) as HTMLElement;
const { cards, draw, clear } = makePlots();
let overview: Overview | undefined;

function show(): void {
  if (overview === undefined) return;
  const { namespace, fleet, takenMs } = overview;
  updateText(
    byId('subtitle'),
    `${namespace}, fleet ${fleet.slice(0, 8)}, at `,
    new Date(takenMs).toLocaleTimeString(),
  );
  update(byId('now'), statusElements(overview, Date.now()));
  update(byId('endings'), [expiryCard(overview, Date.now())]);
  byId('plots').hidden = false;
  draw(overview);
}

async function refresh(): Promise<void> {
  try {
    const response = await fetch('overview.json', { signal: AbortSignal.timeout(EVERY_MS) });
    if (response.ok) overview = (await response.json()) as Overview;
  } catch {
    // The page keeps the last overview, and says how old it is.
    if (overview === undefined) {
      const message = 'Nothing answers. Check that "holdfast operator page" still runs.';
      update(byId('now'), [verdict('warn', 'No current data', element('p', {}, message))]);
    }
  }
  show();
}

function redraw(): void {
  clear();
  show();
}

byId('plots').append(...cards);
matchMedia('(prefers-color-scheme: dark)').addEventListener('change', redraw);
window.addEventListener('resize', redraw);
setInterval(() => void refresh(), EVERY_MS);
void refresh();
