/**
 * `holdfast custodian`: for the people who each hold a share of a token's PIN, and give it when a node
 * starts.
 */

import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { Command, Option } from 'commander';
import { readPinStoreStatus, type UnlockState } from '#hsm/config';
import { HttpClient } from '#platform/http';
import { print, printJson, say } from '#platform/output';
import { readJson, readText } from '#platform/system';
import { fail, propertiesOf, type Secret } from '#protocol/base';
import { giveShare, readUnlockState } from '../ceremony/cards/unlock-client.ts';
import { STORAGE_NOTICES } from '../deployment/hosts/pin-store.ts';
import { HOSTS } from '../deployment/layout.ts';
import {
  readCardText,
  reportWrongCard,
  SHARE_FOLDERS,
  shareOn,
  type WantedPin,
  withReader,
} from './card-prompt.ts';
import type { LineReader } from './ceremony/line-reader.ts';
import { storeCards } from './ceremony/smart-card.ts';
import { checkCardCommand } from './check-card.ts';

interface Options {
  readonly socket: string;
  readonly cardFd?: number;
  readonly shares?: string;
  readonly json?: true;
  readonly node?: string;
  readonly hosts: string;
}

interface Sockets {
  readonly socket?: readonly string[];
}

const NODE_SOCKET = '/run/holdfast/custodians';
const START_SECONDS = 120;
const UNLOCKED = 'the node has its PIN already, and needs no custodian';

/** Asks the server on this host whether its node has the PIN. Returns false if the server does not answer. */
async function nodeHasPin(): Promise<boolean> {
  try {
    const { metrics } = propertiesOf(readJson('/etc/holdfast/node.json'));
    const { host, port } = propertiesOf(metrics);
    if (typeof host !== 'string') return false;
    const url = `http://${host.includes(':') ? `[${host}]` : host}:${port}/ready`;
    const { body } = await new HttpClient({ timeoutMs: 2_000 }).read(url, {});
    return JSON.parse(body.toString()).token === true;
  } catch {
    return false;
  }
}

/**
 * Waits for a starting node's socket, which appears once the launcher has verified the release. systemd creates the
 * socket's folder immediately.
 * @returns whether the node needs no custodians
 */
async function isUnlockedAfterStart(socket: string): Promise<boolean> {
  if (socket !== NODE_SOCKET || !existsSync(dirname(socket))) return false;
  for (let waited = 0; waited < START_SECONDS && !existsSync(socket); waited += 1) {
    if (readPinStoreStatus(socket) ? hasStoredPin(socket) : await nodeHasPin()) return true;
    if (waited === 0)
      say(`No node asks for its PIN now. Waiting up to ${START_SECONDS} seconds for one that is starting.`);
    await pause(1_000);
  }
  return false;
}

/**
 * Whether the node has stored its PIN.
 * @throws `configuration` if it has tried and failed
 */
function hasStoredPin(socket: string): boolean {
  const status = readPinStoreStatus(socket);
  if (status?.state === 'failed')
    fail('configuration', `the node has its PIN, but could not store it, and keeps trying: ${status.why}`);
  return status?.state === 'stored';
}

/**
 * Waits until the node has stored its PIN, so that custodians do not leave in the false belief that it can restart
 * without them.
 */
async function untilPinIsStored(socket: string): Promise<void> {
  // Stop waiting if the socket's folder is gone: systemd removes it when the core ends.
  for (let waited = 0; waited < START_SECONDS && existsSync(dirname(socket)); waited += 1) {
    if (hasStoredPin(socket))
      return say('The host has stored the PIN. The node now restarts without custodians.');
    await pause(1_000);
  }
  fail('token-unavailable', 'the node has not confirmed that it stored the PIN: read the log of its core');
}

/**
 * Reads one custodian's card, and sends its share to the socket.
 * @returns whether more custodians must come
 */
async function give(options: Options, reader: LineReader): Promise<boolean> {
  const { socket, json } = options;
  const { token, ceremony, storesPin } = await readUnlockState(socket);
  say(
    `A program waits for the PIN of token ${token} (ceremony ${ceremony}). Is that the one that you came for?`,
  );
  if (storesPin) say(`This host will store the PIN, and restart without you. ${STORAGE_NOTICES[storesPin]}`);
  const share = await readShare({ ceremony, token }, options, SHARE_FOLDERS, reader);
  const given = await giveShare(socket, share, storesPin);
  if (given.needed === 0 && !json)
    print(`${token}: enough custodians gave their shares, and the program has its PIN`);
  else show(given, json);
  if (given.needed === 0 && storesPin) await untilPinIsStored(socket);
  return given.needed > 0;
}

/** Sends a custodian's share to an appliance. It checks the appliance before the card is read. */
async function giveRemotely(
  node: string,
  options: Omit<Options, 'socket'>,
  reader: LineReader,
): Promise<void> {
  const { checkForCustodian, describeStatus, findHost } = await import('../appliance/host-folder.ts');
  const host = findHost(options.hosts, node);
  const { serial, measurement, waits, send } = await checkForCustodian(host);
  const { node: listed, cards, sealPin } = host.settings;
  say(`The enrolled host of ${listed.name} runs the signed image ${serial}, ${measurement}.`);
  if (!waits) fail('missing', UNLOCKED);
  say(sealPin ? 'It will keep the PIN across restarts.' : 'It will forget the PIN at its next restart.');
  const status = await send(await readShare(cards, options, [host.folder], reader));
  if (options.json) printJson(status);
  else print(describeStatus(host, status));
}

async function readShare(
  wanted: WantedPin,
  { cardFd, shares }: Pick<Options, 'cardFd' | 'shares'>,
  folders: readonly string[],
  reader: LineReader,
): Promise<Secret<string>> {
  return shareOn(await readCardText(reader, cardFd), wanted, shares ? [shares] : folders);
}

async function giveAll(options: Options, reader: LineReader): Promise<void> {
  // Reads the state first, so that an error of the socket itself ends the loop.
  do await readUnlockState(options.socket);
  while (await give(options, reader).catch(reportWrongCard));
}

export function custodianCommands(): Command {
  const group = new Command('custodian').description(
    "Give your share of a token's PIN to a node, or another program, that waits for it",
  );
  const command = (name: string, description: string): Command =>
    group
      .command(name)
      .description(description)
      .option(
        '--socket <path>',
        `the socket where the program waits; repeat it for several, in turn (default: ${NODE_SOCKET}, a node's)`,
        (path: string, before: readonly string[] = []) => [...before, path],
      )
      .option('--json', 'print JSON');
  command(
    'give',
    'give your share: type or scan the code on your card, or read the card from a file descriptor',
  )
    .option(
      '--card-fd <n>',
      'read your cards, or the JSON that names your smart card, from this file descriptor; the matching card is used',
      Number,
    )
    .option(
      '--shares <folder>',
      `where TOKEN.shares.json is, which a card for a role opens (default: ${SHARE_FOLDERS.join(' and ')})`,
    )
    .addOption(
      new Option('--all', 'let custodians type in turn, until the program has its PIN').conflicts('cardFd'),
    )
    .addOption(
      new Option(
        '--node <url>',
        "give it to an appliance: its agent's address, or its node's name",
      ).conflicts(['socket', 'all']),
    )
    .option('--hosts <folder>', 'with --node: your own copy of what "holdfast deploy" wrote', HOSTS)
    .action(
      async ({
        socket: sockets = [NODE_SOCKET],
        ...rest
      }: Omit<Options, 'socket'> & Sockets & { all?: true }) => {
        const { node, all } = rest;
        if (node !== undefined) return withReader((reader) => giveRemotely(node, rest, reader));
        for (const socket of sockets) {
          if (await isUnlockedAfterStart(socket)) return all ? say(UNLOCKED) : fail('missing', UNLOCKED);
          await withReader<unknown>((reader) => (all ? giveAll : give)({ ...rest, socket }, reader));
        }
      },
    );
  command('status', 'show how many custodians have given their shares, and how many are needed').action(
    async ({ socket: sockets = [NODE_SOCKET], json }: Pick<Options, 'json'> & Sockets) => {
      for (const socket of sockets) show(await readUnlockState(socket), json);
    },
  );
  group.addCommand(checkCardCommand());
  group
    .command('keep')
    .description('store your cards on your smart card, protected by its PIN')
    .argument(
      '<file>',
      'a file that names the smart card: {"module": "/usr/lib/x86_64-linux-gnu/opensc-pkcs11.so", "label": "Eve"}',
    )
    .requiredOption('--card-fd <n>', 'file descriptor to read your cards from', Number)
    .action(async (file: string, { cardFd }: { cardFd: number }) => {
      const count = await withReader((reader) => storeCards(readText(file), readText(cardFd), reader));
      print(`Cards in the smart card, and legible there: ${count}`);
    });
  return group.addHelpText(
    'after',
    `
Run it as the user of the node, or as root. The program tries no PIN until enough shares agree.

Examples:
  holdfast custodian status
  holdfast custodian check
  holdfast custodian give                     type the code
  holdfast custodian give --card-fd 3 3<cards
  holdfast custodian give --node https://node-1.example.org:8445
  age -d -i identity cards.age | holdfast custodian give --card-fd 0
  holdfast custodian keep eve.json --card-fd 3 3<cards
  holdfast custodian give --card-fd 3 3<eve.json`,
  );
}

function show({ token, ceremony, given, needed, storesPin }: UnlockState, json: true | undefined): void {
  if (json) return printJson({ token, ceremony, given, needed, storesPin });
  const names = given.map(({ index, custodian }) =>
    custodian === '' ? `share ${index}` : `${custodian} (share ${index})`,
  );
  if (needed === 0) print(`${token}: nobody has come yet`);
  else print(`${token}: ${given.length} of ${needed} needed have come: ${names.join(', ')}`);
}
