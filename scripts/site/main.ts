/**
 *   npm run site -- [--base /PATH/] [--serve] [--port N]
 *
 * Builds the manual as a static site with search, in dist/site. --base is the path under which you will host it.
 * --serve then serves it on loopback, by default at a free port.
 */
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { helpIfAsked } from '../lib/help.ts';
import { buildSite } from './build.ts';
import { serveSite } from './serve.ts';

const OUT = join(import.meta.dirname, '../../dist/site');

helpIfAsked(import.meta.filename);
const { values } = parseArgs({
  options: {
    base: { type: 'string', default: '/' },
    serve: { type: 'boolean', default: false },
    port: { type: 'string' },
  },
});
if (!/^\/([\w.-]+\/)*$/.test(values.base)) {
  console.error('site: --base must begin and end with a slash, as in /manual/');
  process.exit(2);
}

buildSite(OUT, values.base);
console.log(`Built ${OUT}`);
if (values.serve) {
  const port = values.port === undefined ? undefined : Number(values.port);
  console.log(`Open ${(await serveSite(OUT, values.base, port)).url}`);
}
