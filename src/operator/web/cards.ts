/** Makes the parts of the page from the overview. plots.ts makes the plots. */

import { badge, card, disclosure, element, table, verdict } from '#platform/web-ui';
import type { NodeOverview, Overview } from '../status-page/overview.ts';
import { type Assessment, assess, daysUntil, expiryName, isVoting } from './health.ts';

export function statusElements(overview: Overview, nowMs: number): readonly HTMLElement[] {
  const assessment = assess(overview, nowMs);
  const { tone, title, message } = assessment;
  return [verdict(tone, title, element('p', {}, message)), ...alertsCard(assessment), nodesCard(overview)];
}

function alertsCard({ matters }: Assessment): readonly HTMLElement[] {
  if (matters.length === 0) return [];
  const items = matters.map(({ tone, message, next }) => {
    const item = disclosure(tone, message, next);
    // Expand the details, so that an operator on call sees the next step without a click.
    item.querySelector('details')?.setAttribute('open', '');
    return item;
  });
  return [card('What needs attention', element('ul', { class: 'checks' }, ...items))];
}

function nodesCard({ nodes }: Overview): HTMLElement {
  const columns = [
    { title: 'Node' },
    { title: 'State' },
    { title: 'Region' },
    { title: 'Waiting calls', number: true },
    { title: 'Registrations', number: true },
    { title: 'New accounts' },
  ];
  const number = (value: number | undefined) => value?.toLocaleString('en') ?? '-';
  const rows = nodes.map((node) => [
    node.name,
    stateOf(node),
    node.region,
    number(node.waiting),
    number(node.slots),
    node.hasRoom === undefined ? '-' : node.hasRoom ? 'yes' : 'no, full',
  ]);
  return card('Nodes', table('Nodes', columns, rows));
}

function stateOf(node: NodeOverview): HTMLElement {
  const { silent: whyUnreachable, behind = 0, membership = 'unknown' } = node;
  if (whyUnreachable !== undefined) return badge('bad', 'silent');
  if (isVoting(node)) return behind > 0 ? badge('info', 'catches up') : badge('good', 'votes');
  return badge(
    membership === 'starting' ? 'warn' : 'bad',
    membership === 'voting' ? 'not ready' : membership,
  );
}

export function expiryCard({ endings }: Overview, nowMs: number): HTMLElement {
  const rows = endings
    .toSorted((ending, other) => ending.atMs - other.atMs)
    .map((ending) => [
      expiryName(ending),
      `${daysUntil(ending, nowMs)}`,
      new Date(ending.atMs).toLocaleDateString(undefined, { dateStyle: 'medium' }),
    ]);
  return card(
    'Expiry dates',
    table('Expiry dates', [{ title: 'What' }, { title: 'Days left', number: true }, { title: 'Ends' }], rows),
  );
}
