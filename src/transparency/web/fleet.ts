/** Renders the fleet that takes new backups: who runs it and where, its safety number, and what changed. */

import { badge, card, element, table } from '#platform/web-ui';
import { escapeInvisible } from '#protocol/base';
import { safetyNumber } from '#protocol/fingerprints';
import type { EntryFleet, FleetEntry } from '#protocol/fleet';
import { changesBetween } from '../audit/changes.ts';
import type { Finding } from '../audit/report.ts';
import { isUnreachable } from './sentences.ts';

/** Returns the active fleet, or else the first one, such as a fleet that is retiring. */
export const mainFleet = ({ fleets }: FleetEntry): EntryFleet | undefined =>
  fleets.find(({ state }) => state === 'active') ?? fleets[0];

const count = (n: number, singular: string): string => `${n} ${n === 1 ? singular : `${singular}s`}`;

/** @param reachedAny whether any node answered. If none did, the cause is probably not at the nodes. */
function answerOf(live: Finding | undefined, reachedAny: boolean): HTMLElement {
  if (live === undefined || !reachedAny) return badge('info', 'not checked');
  if (isUnreachable(live)) return badge('warn', 'no answer');
  return live.result === 'bad' ? badge('bad', 'wrong answer') : badge('good', 'answers');
}

/** @param image the finding of an appliance's quote */
function codeOf(image: Finding | undefined): HTMLElement {
  if (image?.result === 'good') return badge('good', 'published image');
  return image?.result === 'bad' ? badge('bad', 'another image or host') : badge('info', 'its own word');
}

export function nodesCard({ fleet, nodes }: EntryFleet, findings: readonly Finding[]): HTMLElement {
  const regions = new Set(nodes.map(({ region }) => region)).size;
  const operators = new Set(nodes.map(({ operator }) => operator)).size;
  const isSpread = findings.some(({ name, result }) => name === 'spread' && result === 'good');
  const runBy = isSpread ? `, run by ${count(operators, 'organisation')}` : '';
  const reachedAny = findings.some((finding) => finding.name.startsWith('live ') && !isUnreachable(finding));
  const hasAppliances = nodes.some(({ host }) => host !== undefined);
  const rows = nodes.map(({ name, region, operator }) => [
    name,
    answerOf(
      findings.find((finding) => finding.name === `live ${name}`),
      reachedAny,
    ),
    ...(hasAppliances ? [codeOf(findings.find((finding) => finding.name === `image ${name}`))] : []),
    region,
    operator,
  ]);
  return card(
    'Who keeps the keys',
    element(
      'p',
      {},
      `The vault is ${count(nodes.length, 'computer')} in ${count(regions, 'place')}${runBy}. ` +
        `At least ${fleet.threshold} of them must help to open a key. Fewer learn nothing. ` +
        `Whoever controls ${fleet.threshold} can try passcodes without limit.`,
    ),
    table(
      'Computers of the vault',
      [
        { title: 'Name' },
        { title: 'State' },
        ...(hasAppliances ? [{ title: 'Code' }] : []),
        { title: 'Region' },
        { title: 'Run by' },
      ],
      rows,
    ),
  );
}

/**
 * Renders the safety number, which is derived from the fleet's id. That id is the hash of all its keys, and each
 * node has signed the names of its operator and its region with its key.
 */
export function numberCard({ fleet }: EntryFleet, ...actions: readonly HTMLElement[]): HTMLElement {
  return card(
    'Safety number',
    element(
      'p',
      { class: 'safety-number' },
      ...safetyNumber(fleet.id).map((group) => element('span', {}, `${group} `)),
    ),
    element(
      'p',
      { class: 'muted small' },
      'It is public. Your backup app and all its users must show the same.',
    ),
    ...actions,
  );
}

export function changesCard(entry: FleetEntry, previous: FleetEntry | undefined): HTMLElement {
  const title = 'What changed last';
  if (entry.sequence === 1)
    return card(title, element('p', {}, 'Nothing yet: these are the first keys in the public log.'));
  if (previous === undefined)
    return card(
      title,
      element(
        'p',
        {},
        `This is entry ${entry.sequence} of the public log. This page could not read the one before. The published evidence has it.`,
      ),
    );
  const now = mainFleet(entry);
  const before = mainFleet(previous);
  const lines = changesBetween(previous, entry).map(escapeInvisible);
  return card(
    title,
    element(
      'p',
      {},
      now?.fleet.id === before?.fleet.id
        ? 'The vault and its keys are the same as before.'
        : 'There is a new vault, with new keys. Your backup app says if you have to move your key.',
    ),
    ...(lines.length === 0
      ? []
      : [
          element(
            'details',
            {},
            element('summary', {}, `Every change (${lines.length})`),
            element('pre', { tabindex: '0' }, lines.join('\n')),
          ),
        ]),
  );
}
