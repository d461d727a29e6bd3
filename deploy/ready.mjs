// Prints what the node on this host says at /ready. Argument: its node.json.
// The installers run it with the release's Node.js, because a host may have no curl. The exit code is one of STATES.
import { readFileSync } from 'node:fs';
import { get } from 'node:http';
import { text } from 'node:stream/consumers';

/** install-common.sh and src/operator/apply/remote-node.ts have the same numbers. */
const STATES = {
  ready: 0,
  /** It does not answer, or may become ready by itself. */
  unsettled: 1,
  waitsForCustodians: 10,
  /** Too few other nodes run. Or it has no listener that could tell. */
  waitsForOthers: 11,
  /** It is in quarantine, and nobody has asked it to resynchronise. */
  quarantined: 12,
  /** It resynchronises, but too few other nodes vote. */
  resyncBlocked: 13,
};

function end(state, message) {
  process.stdout.write(`${message}\n`);
  process.exit(STATES[state]);
}

const { metrics, peers = {} } = JSON.parse(readFileSync(process.argv[2], 'utf8'));
if (metrics === undefined) end('waitsForOthers', 'it has no metrics listener');

function stateOf({ ready, membership, quorum, troubles = [] }) {
  const named = (name) => troubles.filter((trouble) => trouble.startsWith(`${name}:`));
  const others = Object.keys(peers).length;
  // A node needs the answers of n - quorum + 1 of the n - 1 others to return to service.
  const isTooMany = (missing) => others - missing < others + 2 - quorum;
  const unreachable = named('peer-unreachable').length;
  const [resync] = named('resync-waits');
  if (ready) return 'ready';
  if (resync !== undefined) {
    // The trouble names no peer until the node has heard enough of them to begin.
    const missing = Math.max(unreachable, resync.split(/does not answer|is no full voter/).length - 1);
    return isTooMany(missing) ? 'resyncBlocked' : 'unsettled';
  }
  if (membership === 'quarantined') return 'quarantined';
  if (named('waits-for-custodians').length > 0) return 'waitsForCustodians';
  return isTooMany(unreachable) ? 'waitsForOthers' : 'unsettled';
}

const { host = '127.0.0.1', port } = metrics;
const loopback = { '0.0.0.0': '127.0.0.1', '::': '::1' };
get({ host: loopback[host] ?? host, port, path: '/ready', signal: AbortSignal.timeout(10_000) })
  .on('response', async (answer) => {
    const body = await text(answer);
    end(stateOf(JSON.parse(body)), body);
  })
  .on('error', ({ message }) => end('unsettled', message));
