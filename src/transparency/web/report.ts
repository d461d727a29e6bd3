/** Renders the findings: first the verdict and what it does not prove, which fit one phone screen. */

import { button, card, disclosure, element, verdict } from '#platform/web-ui';
import { capitalised, escapeInvisible } from '#protocol/base';
import { BUNDLE_PROVES_NOT } from '../audit/bundle.ts';
import { meaningOf } from '../audit/explanations.ts';
import { LIVE_PROVES_NOT } from '../audit/live.ts';
import type { Finding, Result } from '../audit/report.ts';
import { ABOUT_PAGE } from '../evidence/texts.ts';
import type { AuditResult } from './audit.ts';
import { compareElements } from './compare.ts';
import { changesCard, mainFleet, nodesCard, numberCard } from './fleet.ts';
import { formatLink } from './link.ts';
import { drawQrCode } from './qr-code.ts';
import { sentenceFor, TONES } from './sentences.ts';
import { signersCard } from './signers.ts';
import { type Compared, verdictOf } from './verdict.ts';

/** The worst results come first. */
const ORDER: readonly Result[] = ['bad', 'unknown', 'stale', 'noted'];

export interface ReportOptions {
  readonly examined: AuditResult;
  /** The address for the link that the user can share. */
  readonly address: string | undefined;
  readonly compared: Compared;
  readonly onCompared: (result: Compared) => void;
  /** Called when the user accepts simulated tokens. */
  readonly onAllowSimulated: () => void;
}

export function reportElements({
  examined,
  address,
  compared,
  onCompared,
  onAllowSimulated,
}: ReportOptions): readonly HTMLElement[] {
  const { findings, entry, previous, root, borrowed } = examined;
  const { outcome, tone, title, message, next, isOnlySimulated } = verdictOf(findings, borrowed, compared);
  const answer = verdict(
    tone,
    title,
    element('p', {}, message),
    ...(next === undefined ? [] : [element('p', {}, element('strong', {}, next))]),
    ...(isOnlySimulated ? [element('div', {}, button('Check it anyway', '', onAllowSimulated))] : []),
  );
  answer.id = 'outcome';
  answer.dataset['outcome'] = outcome;
  answer.tabIndex = -1;
  const fleet = entry && mainFleet(entry);
  // Offer a link only if the page is served, because nobody else can open a local file.
  const isServed = location.protocol !== 'file:';
  const actions = [
    ...(fleet && outcome === 'compare' ? compareElements(fleet, onCompared) : []),
    ...(compared === 'different' ? [button('Compare again', '', () => onCompared('not yet'))] : []),
  ];
  return [
    answer,
    limitsCard(outcome === 'good' || outcome === 'compare'),
    ...(fleet ? [numberCard(fleet, ...actions)] : []),
    ...signersCard(findings),
    checksCard(findings),
    ...(fleet ? [nodesCard(fleet, findings)] : []),
    ...(entry === undefined ? [] : [changesCard(entry, previous)]),
    ...(outcome === 'good' && isServed && address !== undefined
      ? [linkCard(formatLink({ address, ...(!borrowed && root && { root }) }))]
      : []),
  ];
}

/** Passed checks are collapsed, so that the user sees the remaining ones first. */
function checksCard(findings: readonly Finding[]): HTMLElement {
  const open = ORDER.flatMap((result) => findings.filter((finding) => finding.result === result));
  const passed = findings.filter(({ result }) => result === 'good');
  const list = (listed: readonly Finding[]) => element('ul', { class: 'checks' }, ...listed.map(checkOf));
  return card(
    'What was checked',
    ...(open.length === 0 ? [] : [list(open)]),
    ...(passed.length === 0
      ? []
      : [
          element(
            'details',
            { id: 'holds' },
            element('summary', {}, `${passed.length} checks hold. Read what each means`),
            list(passed),
          ),
        ]),
  );
}

function checkOf(found: Finding): HTMLElement {
  const { name, result, message, evidence } = found;
  const meaning = meaningOf(name);
  const facts = Object.entries(evidence).map(([key, value]) => `${key}: ${value}`);
  const made = disclosure(
    TONES[result],
    sentenceFor(found),
    ...(meaning === undefined
      ? []
      : [
          element('p', {}, `What it means: ${meaning.means}`),
          element('p', {}, `What it does not prove: ${meaning.provesNot}`),
        ]),
    element('p', { class: 'muted small' }, escapeInvisible(`Details (${name}): ${message}`)),
    ...(facts.length === 0
      ? []
      : [element('p', { class: 'muted small' }, element('code', {}, escapeInvisible(facts.join(', '))))]),
  );
  made.dataset['check'] = `${name}: ${result}`;
  return made;
}

/** Says in one sentence what the audit does not prove. The full list opens on request. */
function limitsCard(passed: boolean): HTMLElement {
  const limits = [...BUNDLE_PROVES_NOT, LIVE_PROVES_NOT].map((text) => {
    const [, short = text, why = ''] = /^(.*?)[:.] (.*)$/s.exec(text) ?? [];
    return disclosure(undefined, capitalised(short), capitalised(why));
  });
  const page = disclosure(undefined, 'That this page is honest', ABOUT_PAGE);
  const made = card(
    'What this does not prove',
    element(
      'p',
      {},
      passed
        ? 'That your backup can be restored. That the organisations, their computers or this page are honest.'
        : 'That your backups are lost, or that anybody has read them.',
    ),
    element(
      'details',
      {},
      element('summary', {}, 'All limits'),
      element('ul', { class: 'checks' }, page, ...limits),
    ),
  );
  made.id = 'limits';
  return made;
}

/**
 * Renders a link and a QR code that repeat this audit with the same root. If the root came from the audited
 * address, the link does not name it. (Attack: a made-up root vouches for the vault's true keys today, and for
 * other keys tomorrow. The safety number does not cover the root.)
 */
function linkCard(fragment: string): HTMLElement {
  const link = `${location.href.replace(/#.*$/s, '')}${fragment}`;
  return card(
    'Let somebody else check',
    element('p', {}, 'This code opens this page for them. Then compare your safety numbers.'),
    element('details', {}, element('summary', {}, 'Show the code'), drawQrCode(link)),
    element('p', {}, element('a', { href: link }, 'The same as a link')),
  );
}
