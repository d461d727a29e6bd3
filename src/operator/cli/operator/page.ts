/**
 * `holdfast operator page`: one page that shows a fleet's health, for its operators only
 * (docs/troubleshooting.md).
 */

import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { join, resolve } from 'node:path';
import { Command, InvalidArgumentError } from 'commander';
import type { Address } from '#platform/http';
import { say, stderrLogger } from '#platform/output';
import { readJsonLine, readText, spkiDigest } from '#platform/system';
import { fail } from '#protocol/base';
import { parseEntry } from '#protocol/fleet';
import { FLEET_FILES } from '../../ceremony/steps/development-files.ts';
import { requireLayout, TRANSPARENCY_FILES } from '../../local/layout.ts';
import { folderOption } from '../dev/options.ts';
import { ensurePage, pageFile } from './built-pages.ts';
import { selectFleet } from './select-fleet.ts';

interface Options {
  readonly dir: string;
  readonly entry?: string;
  readonly fleet?: string;
  readonly root?: string;
  readonly metrics: ReadonlyMap<string, string>;
  readonly authority?: string;
  readonly tlsCertificate?: string;
  readonly tlsKey?: string;
  readonly clients?: readonly string[];
  readonly listen: Address;
  readonly page: string;
}

export function page(): Command {
  return new Command('page')
    .description('serve a status page for a fleet, to operators who have a TLS client certificate')
    .option('--entry <file>', 'the fleet entry, which lists the nodes')
    .option('--fleet <id>', 'the id of the fleet, or a prefix of it, if the entry names several')
    .option(
      '--root <file>',
      'the root.json that clients pin: the page says when the cosignatures, the entry and the root expire',
    )
    .option(
      '--metrics <node=url...>',
      'the metrics of each node: node-1=http://10.0.0.1:9464/metrics',
      parseNodeUrl,
      new Map(),
    )
    .option(
      '--authority <file>',
      "PEM: the authority of the nodes' TLS certificates, if the system does not trust it",
    )
    .option('--tls-certificate <file>', 'PEM: TLS certificate of this page')
    .option('--tls-key <file>', 'PEM: its key')
    .option('--clients <files...>', 'PEM: TLS certificates of the operators who may see the page')
    .option('--listen <host:port>', 'where to listen', parseAddress, { host: '127.0.0.1', port: 9470 })
    .option('--page <file>', 'the page itself', pageFile('fleet'))
    .addOption(folderOption())
    .action(run)
    .addHelpText(
      'after',
      `
It reads what nodes publish (/ready, metrics, the bundle) and changes nothing. It keeps the numbers of one day, in memory.
Without --entry it shows the development fleet in --dir, to whoever has operator/tls.pem and its key.

Example:
  holdfast operator page --entry fleet-entry.json --root root.json --metrics node-1=http://10.0.0.1:9464/metrics \\
    --tls-certificate page.pem --tls-key page.key --clients alice.pem bob.pem --listen 10.0.0.9:9470`,
    );
}

async function run(options: Options): Promise<void> {
  const {
    entry,
    fleet,
    root,
    metrics,
    authority,
    tlsCertificate,
    tlsKey,
    clients,
    listen: address,
    page: file,
  } = withDevelopment(options);
  if (entry === undefined || tlsCertificate === undefined || tlsKey === undefined || clients === undefined)
    return fail('configuration', 'expected --entry with --tls-certificate, --tls-key and --clients');
  // The server is imported on demand, because no other command of the operator needs it.
  const { startStatusPage } = await import('../../status-page/serve.ts');
  const server = await startStatusPage({
    fleet: selectFleet(parseEntry(readJsonLine(entry, '--entry')), fleet),
    metrics,
    root: root && readJsonLine(root, '--root'),
    authority: authority === undefined ? undefined : readText(authority, { key: '--authority' }),
    page: readText(ensurePage('fleet', file), { key: '--page' }),
    tls: { tlsCertificateFile: tlsCertificate, tlsKeyFile: tlsKey },
    clients: clients.map((client) => spkiDigest(new X509Certificate(readText(client, { key: '--clients' })))),
    address,
    logger: stderrLogger(),
  });
  say(`the page is at https://${server.address.host}:${server.address.port}/`);
  await Promise.race([once(process, 'SIGTERM'), once(process, 'SIGINT')]);
  await server.close();
}

/** Without --entry, fills in the options from the development fleet's folder. */
function withDevelopment(options: Options): Options {
  if (options.entry !== undefined) return options;
  const { folder, nodes, witnesses } = requireLayout(resolve(options.dir));
  const operator = join(folder, TRANSPARENCY_FILES.operator);
  if (witnesses.length === 0)
    return fail('configuration', 'a pinned development fleet has no operator with a TLS key: pass --entry');
  return {
    ...options,
    entry: join(folder, FLEET_FILES.entry),
    root: join(folder, FLEET_FILES.root),
    authority: join(folder, FLEET_FILES.authority),
    metrics: new Map(
      nodes.flatMap(({ name, metrics }) => (metrics === undefined ? [] : [[name, metrics] as const])),
    ),
    tlsCertificate: join(operator, 'tls.pem'),
    tlsKey: join(operator, 'tls-key.pem'),
    clients: options.clients ?? [join(operator, 'tls.pem')],
  };
}

export function parseNodeUrl(
  text: string,
  before: ReadonlyMap<string, string> = new Map(),
): ReadonlyMap<string, string> {
  const [, node, url = ''] = /^([a-z0-9-]+)=(.*)$/.exec(text) ?? [];
  if (node === undefined || !URL.canParse(url))
    throw new InvalidArgumentError('Expected the name of a node, = and an address.');
  return new Map([...before, [node, url]]);
}

function parseAddress(text: string): Address {
  const [, host, port] = /^(.+):([0-9]{1,5})$/.exec(text) ?? [];
  if (host === undefined || Number(port) > 65_535) throw new InvalidArgumentError('Expected host:port.');
  return { host: host.replace(/^\[(.*)\]$/, '$1'), port: Number(port) };
}
