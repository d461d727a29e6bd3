// Exits with 0 if the node on this host is ready, and otherwise prints why not. Argument: its node.json.
// The installers run it with the release's Node.js, because a host may have no curl.
import { readFileSync } from 'node:fs';
import { get } from 'node:http';
import { text } from 'node:stream/consumers';

function end(why) {
  process.stdout.write(`${why}\n`);
  process.exit(1);
}

const { metrics = end('it has no metrics listener') } = JSON.parse(readFileSync(process.argv[2], 'utf8'));
const { host = '127.0.0.1', port } = metrics;
const loopback = { '0.0.0.0': '127.0.0.1', '::': '::1' };
get({ host: loopback[host] ?? host, port, path: '/ready', signal: AbortSignal.timeout(10_000) })
  .on('response', async (answer) => (answer.statusCode === 200 ? process.exit(0) : end(await text(answer))))
  .on('error', ({ message }) => end(message));
