/** Makes the parts of the page from the overview. plots.ts makes the plots. */

import { badge, card, disclosure, element, table, verdict } from '#platform/web-ui';
import type { NodeOverview, Overview } from '../status-page/overview.ts';
import { type Assessment, assess, daysUntil, expiryName, isOutdated, isVoting } from './health.ts';

const clockTime = (ms: number): string => new Date(ms).toLocaleTimeString();

/** Marks what an element stands for, so that update.ts keeps it while others come and go. */
function keyed(key: string, made: HTMLElement): HTMLElement {
  made.dataset['key'] = key;
  return made;
}

export function statusElements(overview: Overview, nowMs: number): readonly HTMLElement[] {
  const assessment = assess(overview, nowMs);
  const { tone, title, message } = assessment;
  const asOf = isOutdated(overview, nowMs) ? `, as of ${clockTime(overview.takenMs)}` : '';
  return [
    verdict(tone, title, element('p', {}, message)),
    ...alertsCard(assessment, asOf),
    nodesCard(overview, asOf),
  ];
}

/** @param asOf ends the title if the data is outdated, and is empty otherwise */
function alertsCard({ matters }: Assessment, asOf: string): readonly HTMLElement[] {
  if (matters.length === 0) return [];
  const items = matters.map(({ tone, message, next, detail }) => {
    const details = detail ? [element('p', { class: 'muted small' }, detail)] : [];
    const item = disclosure(tone, message, element('p', {}, next), ...details);
    // Expand the details, so that an operator on call sees the next step without a click.
    item.querySelector('details')?.setAttribute('open', '');
    // Leave out measurements, such as a clock's offset, which differ with each poll.
    return keyed(message.replace(/ [\d.,]+\b/g, ''), item);
  });
  return [keyed('alerts', card(`What needs attention${asOf}`, element('ul', { class: 'checks' }, ...items)))];
}

function nodesCard({ nodes }: Overview, asOf: string): HTMLElement {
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
    asOf === '' ? stateOf(node) : badge('warn', 'unknown now'),
    node.region,
    number(node.waiting),
    number(node.slots),
    node.hasRoom === undefined ? '-' : node.hasRoom ? 'yes' : 'no, full',
  ]);
  return keyed('nodes', card(`Nodes${asOf}`, table('Nodes', columns, rows)));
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

export function expiryCard({ endings, nodes }: Overview, nowMs: number): HTMLElement {
  const rows = endings
    .toSorted((ending, other) => ending.atMs - other.atMs)
    .map((ending) => [
      expiryName(ending),
      `${daysUntil(ending, nowMs)}`,
      new Date(ending.atMs).toLocaleDateString(undefined, { dateStyle: 'medium' }) +
        (ending.lastSeenMs === undefined
          ? ''
          : ` (last seen ${new Date(ending.lastSeenMs).toLocaleString()})`),
    ]);
  const columns = [{ title: 'What' }, { title: 'Days left', number: true }, { title: 'Ends' }];
  const unseen = nodes
    .filter(({ name }) => !endings.some(({ node }) => node === name))
    .map(({ name }) => name);
  const note = `The dates come from the nodes. Since this page was started, none came from ${unseen.join(', ')}.`;
  return card(
    'Expiry dates',
    ...(rows.length === 0 ? [] : [table('Expiry dates', columns, rows)]),
    ...(unseen.length === 0 ? [] : [element('p', { class: 'muted' }, note)]),
  );
}
