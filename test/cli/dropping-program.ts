/**
 * Runs `holdfast` behind coordinators that drop one kind of request, and answer that nobody refused it.
 *
 * node dropping-program.ts PATH ARGUMENTS...
 */
import { createRequire } from 'node:module';

// An import would fix the package's exports before they are changed.
const undici = createRequire(import.meta.url)('undici') as { -readonly [K in keyof Undici]: Undici[K] };
type Undici = typeof import('undici');

const [path = ''] = process.argv.splice(2, 1);
const { fetch, Response } = undici;
undici.fetch = (url, init) => (`${url}`.endsWith(path) ? Promise.resolve(Response.json({ said: [], refused: [] })) : fetch(url, init));
await import('../../src/cli/main.ts');
