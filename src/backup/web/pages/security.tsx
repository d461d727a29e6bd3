/** Who runs the servers that guard the key, their safety number, and every check of their keys. */

import type { Check } from '#client';
import type { Tone } from '#platform/web-ui';
import { sharedOrganisation } from '#protocol/fingerprints';
import { useApp } from '../components/context.ts';
import { CopyButton, Notice, Page } from '../components/page.tsx';
import { texts } from '../texts.ts';
import { Unavailable } from './overview.tsx';

const TONES: Readonly<Record<Check['result'], Tone>> = {
  passed: 'good',
  warning: 'warn',
  failed: 'bad',
  skipped: 'info',
};

export function Security() {
  const { overview } = useApp();
  if (overview === undefined) return <Unavailable />;
  const { fleet, learned, safetyNumber } = overview;
  const { nodes, threshold } = fleet.fleet;
  const operators = [...new Set(fleet.nodes.map(({ operator }) => operator))];
  return (
    <Page title={texts.keys.title} lead={texts.keys.lead(operators)} icon="shield">
      {sharedOrganisation(fleet.nodes, threshold).length > 0 && (
        <Notice tone="info">{texts.keys.oneOrganisation}</Notice>
      )}
      <div class="card">
        <p>{texts.keys.needed(threshold, nodes.length)}</p>
        <h2>{texts.keys.number}</h2>
        <p class="safety-number">
          {safetyNumber.map((group, i) => (
            <span key={`${i} ${group}`}>{group} </span>
          ))}
        </p>
        <p>{texts.keys.compare}</p>
        <CopyButton text={safetyNumber.join(' ')} label={texts.keys.copy} />
        {learned === undefined ? (
          <p>{texts.keys.pinned}</p>
        ) : (
          <>
            <h2>{texts.keys.checked}</h2>
            <ul class="plain stack tight">
              {learned.verdict.checks.map((check) => (
                <li key={check.name} class="check" data-tone={TONES[check.result]}>
                  <span class="mark" aria-hidden="true" />
                  <span>{texts.keys.check(check)}</span>
                </li>
              ))}
            </ul>
          </>
        )}
      </div>
    </Page>
  );
}
