/**
 * `holdfast operator account`: shows an account's state to the tenant's support staff. The nodes answer only
 * people in the tenant's `supportKeys`, and record each lookup (core/accounts/support.ts).
 */
import { resolve } from 'node:path';
import { Command } from 'commander';
import { ownerFrom } from '#client/internal';
import type { MethodReport } from '#node/config';
import { HttpClient } from '#platform/http';
import { print, printJson, say } from '#platform/output';
import { readSecret, signedHeaders } from '#platform/system';
import { printTable } from '#platform/table';
import { refusalIn } from '#protocol/api';
import { type Code, fail, fromBase64url, Secret, systemClock } from '#protocol/base';
import { mostCommonCause } from '#protocol/client';
import { requireLayout } from '../../local/layout.ts';
import { folderOption } from '../dev/options.ts';

const ANSWER_MS = 10_000;

interface Options {
  readonly key: string;
  readonly tenant: string;
  readonly issuer: string;
  readonly user: string;
  readonly reason: string;
  readonly dir: string;
  readonly metrics?: readonly string[];
  readonly json?: true;
}

interface LookupResult {
  readonly url: string;
  readonly ways?: readonly MethodReport[];
  readonly why?: string;
  readonly code?: Code;
}

export function account(): Command {
  return new Command('account')
    .description(
      'show support staff the counts, times, locks and announcements of an account; the nodes record each lookup',
    )
    .requiredOption('--key <file>', 'your key: one of the `supportKeys` of the tenant (holdfast tenant key)')
    .requiredOption('--tenant <name>', 'as in the configuration of the nodes')
    .requiredOption('--issuer <name>', 'as in the configuration of the nodes')
    .requiredOption('--user <name>', 'whose account: `sub` in the access tokens')
    .requiredOption('--reason <text>', 'the reason to record, such as a ticket number')
    .addOption(folderOption())
    .option(
      '--metrics <url...>',
      "the metrics listeners of the nodes, if it is not this machine's development fleet",
    )
    .option('--json', 'print JSON')
    .action(async ({ key, tenant, issuer, user: subject, reason, dir, metrics, json }: Options) => {
      const signer = ownerFrom(new Secret(fromBase64url(readSecret(key, '--key').trim())));
      const body = JSON.stringify({ tenant, issuer, subject, reason, time: systemClock() });
      const urls = metrics ?? requireLayout(resolve(dir)).nodes.flatMap((node) => node.metrics ?? []);
      const results = await Promise.all(
        urls.map((url) => lookUp(new URL('/account', url).href, body, signer)),
      );
      if (results.every(({ ways: methods }) => methods === undefined)) failAll(results);
      if (json) printJson(results);
      else show(results);
    })
    .addHelpText(
      'after',
      `
Example:
  holdfast operator account --key ada.key --tenant acme --issuer https://login.acme.org --user carol \\
    --reason 'ticket 4711' --metrics http://10.0.1.5:9464 http://10.0.2.5:9464`,
    );
}

const describeFailure = ({ url, why = '' }: LookupResult): string => `${url}: ${why}`;

function failAll(results: readonly LookupResult[]): never {
  const refusals = results.flatMap(({ code }) => (code === undefined ? [] : { code }));
  const { code = 'no-quorum' } = mostCommonCause(refusals, results.length / 2) ?? {};
  return fail(code, `no node shows the account (${results.map(describeFailure).join('; ')})`);
}

async function lookUp(
  url: string,
  body: string,
  signer: ReturnType<typeof ownerFrom>,
): Promise<LookupResult> {
  try {
    const headers = await signedHeaders(body, signer);
    const answer = await new HttpClient({ timeoutMs: ANSWER_MS }).read(url, {
      method: 'POST',
      headers,
      body,
    });
    const text = answer.body.toString();
    if (answer.status === 200) return { url, ways: JSON.parse(text) };
    const refusal = refusalIn(text);
    return refusal === undefined
      ? { url, why: `status ${answer.status}` }
      : { url, why: refusal.message, code: refusal.code };
  } catch (error) {
    return { url, why: error instanceof Error ? error.message : 'unreachable' };
  }
}

function show(results: readonly LookupResult[]): void {
  for (const result of results)
    if (result.ways === undefined) say(`did not answer: ${describeFailure(result)}`);
  const isReported = results.flatMap(({ url, ways: methods = [] }) =>
    methods.map((method) => ({ node: new URL(url).host, ...method })),
  );
  if (isReported.length === 0) return print('The nodes know nothing of this account.');
  printTable(
    ['NODE', 'METHOD', 'STATE', 'GUESSES LEFT', 'ANNOUNCED', 'LAST EVENT'],
    isReported.map(
      ({
        node,
        way: method,
        state,
        guessesUsed,
        guessesLeft,
        guessesSkipped,
        announcedSeconds,
        freeingSeconds,
        history: [last],
      }) =>
        [
          node,
          method,
          state,
          method === 'passcode'
            ? `${guessesLeft}, ${guessesUsed} used${guessesSkipped ? `, ${guessesSkipped} taken by a readmission` : ''}`
            : '-',
          [...announcedSeconds, ...(freeingSeconds === undefined ? [] : [freeingSeconds])]
            .map((ago) => `${ago} s ago`)
            .join(', ') || '-',
          last === undefined ? '-' : `${last.event}, ${new Date(last.last).toISOString().slice(0, 19)}`,
        ].map((text) => ({ text })),
    ),
  );
}
