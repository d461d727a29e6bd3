/** Whose keys these are: one line, with the nodes and every check behind it. */

import type { Check } from '#client';
import type { Tone } from '#platform/web-ui';
import { sharedOrganisation } from '#protocol/fingerprints';
import type { Vault } from '../session.ts';
import { texts } from '../texts.ts';
import { Icon } from './icon.tsx';

const TONES: Readonly<Record<Check['result'], Tone>> = {
  passed: 'good',
  warning: 'warn',
  failed: 'bad',
  skipped: 'info',
};

export function FleetKeys({ vault: { fleet, learned, safetyNumber } }: { readonly vault: Vault }) {
  const { nodes, threshold } = fleet.fleet;
  const operators = [...new Set(fleet.nodes.map(({ operator }) => operator))];
  const warned = learned?.verdict.checks.some(({ result }) => result === 'warning');
  const tone = learned === undefined ? 'info' : warned ? 'warn' : 'good';
  return (
    <details class="keys">
      <summary data-tone={tone}>
        <span class="mark" aria-hidden="true" />
        <span>
          {sharedOrganisation(fleet.nodes, threshold).length > 0
            ? texts.keys.oneOrganisation
            : texts.keys.line(operators.length)}
        </span>
        <Icon name="more" />
      </summary>
      <div class="card">
        <p>{texts.keys.needed(operators, threshold, nodes.length)}</p>
        <h2>{texts.keys.number}</h2>
        <p class="safety-number">
          {safetyNumber.map((group, i) => (
            <span key={`${i} ${group}`}>{group} </span>
          ))}
        </p>
        <p>{texts.keys.compare}</p>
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
    </details>
  );
}
