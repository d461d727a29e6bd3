/** Command-line options that the commands for development fleets share. */
import { isIPv4 } from 'node:net';
import { networkInterfaces } from 'node:os';
import { resolve } from 'node:path';
import { InvalidArgumentError, Option } from 'commander';
import { progressLine, say } from '#platform/output';
import type { Progress } from '../../ceremony/run/execute.ts';
import { DEFAULT_FOLDER } from '../../local/layout.ts';
import { MODULE_NAMES } from '../../local/modules.ts';

export function nodesOption(): Option {
  return new Option('--nodes <n>', 'how many nodes a new fleet gets: 3, 5 or 7 (default: 5)').argParser(
    parseSize,
  );
}

export function moduleOption(): Option {
  const names = `${MODULE_NAMES.join(', ')}, or the path of a module in front of SoftHSM`;
  const text = `PKCS#11 module of a new fleet's nodes: ${names}; several, with commas, go to the nodes in turn (default: softhsm)`;
  return new Option('--module <names>', text).argParser((list) => list.split(',').map(parseModule));
}

function parseModule(text: string): string {
  if (MODULE_NAMES.includes(text)) return text;
  if (text.includes('/')) return resolve(text);
  throw new InvalidArgumentError(`Expected ${MODULE_NAMES.join(', ')} or a path.`);
}

export function folderOption(): Option {
  return new Option('--dir <folder>', "the fleet's folder").default(
    DEFAULT_FOLDER,
    '.holdfast in the checkout; if holdfast is installed, in the current folder',
  );
}

export function portsOption(): Option {
  return new Option(
    '--ports <first>',
    'ports of a new fleet: this one and those after it (default: any free ones)',
  ).argParser(parsePort);
}

export function hostOption(): Option {
  return new Option(
    '--host <address>',
    "this machine's IPv4 address at which phones reach a new fleet; all who reach it can log in as anyone (default: 127.0.0.1)",
  ).argParser(parseAddress);
}

/**
 * Accepts only an IPv4 address of this machine. It becomes part of the fleet's ceremony, so a typing error must be
 * caught here.
 */
function parseAddress(text: string): string {
  const own = Object.values(networkInterfaces()).flatMap((list) => list?.map(({ address }) => address) ?? []);
  if (isIPv4(text) && (text.startsWith('127.') || own.includes(text))) return text;
  throw new InvalidArgumentError(
    `Expected an IPv4 address of this machine: ${own.filter(isIPv4).join(', ')}.`,
  );
}

export function originOption(): Option {
  return new Option(
    '--origin <url>',
    'let the pages of your web app use the fleet from now on, such as http://localhost:5173; may be repeated',
  ).argParser((text, earlier: string[] = []) => [...earlier, parseOrigin(text)]);
}

/** Takes the address of any page of the app, and returns its origin as browsers send it. */
function parseOrigin(text: string): string {
  const url = URL.parse(text);
  if (url === null || !['http:', 'https:'].includes(url.protocol) || url.hostname.includes('*'))
    throw new InvalidArgumentError("Expected your app's address, such as http://localhost:5173.");
  return url.origin;
}

function parsePort(text: string): number {
  if (!/^\d{4,5}$/.test(text) || Number(text) < 1024 || Number(text) > 65_000)
    throw new InvalidArgumentError('Expected 1024 to 65000.');
  return Number(text);
}

function parseSize(text: string): number {
  if (!['3', '5', '7'].includes(text)) throw new InvalidArgumentError('A fleet has 3, 5 or 7 nodes.');
  return Number(text);
}

export function showStepProgress({ number, steps, step, title, status }: Progress): void {
  if (status === 'found') say(`${step}: was done already, before it was recorded`);
  if (number < steps) progressLine(`[${number}/${steps}] ${step}: ${title}`);
  else say(`All ${steps} steps of the ceremony are on record.`);
}
