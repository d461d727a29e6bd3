/** Runs a step of the app on Node. Hermes has no files, and is too slow for so much data. */
import { readFileSync } from 'node:fs';
import { openApp } from './app.ts';
import { librariesFor } from './libraries.ts';

const settings = JSON.parse(readFileSync(process.argv[3]!, 'utf8'));
const { steps } = await openApp(librariesFor(settings), settings);
process.stdout.write(JSON.stringify(await steps[process.argv[2] as keyof typeof steps]()));
