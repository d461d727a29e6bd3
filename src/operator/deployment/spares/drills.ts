/** Records which spares have passed a drill, and with which cards. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { readText, writeAtomically } from '#platform/system';
import type { CeremonyHistory } from '../ceremonies/history.ts';

const fileOf = ({ folder }: CeremonyHistory, spare: string): string => join(folder, 'drills', spare);
const cardsOf = (ceremonies: CeremonyHistory, spare: string): string =>
  `${ceremonies.custodyOf(spare).ceremony}\n`;

/** Saves the result of a drill. A failed drill erases the earlier pass. */
export function saveDrill(ceremonies: CeremonyHistory, spare: string, hasPassed: boolean): void {
  writeAtomically(fileOf(ceremonies, spare), hasPassed ? cardsOf(ceremonies, spare) : '', { isPublic: true });
}

/** Whether the spare has passed a drill with its current cards. A drill with earlier cards does not count. */
export function hasPassedDrill(ceremonies: CeremonyHistory, spare: string): boolean {
  const file = fileOf(ceremonies, spare);
  return existsSync(file) && readText(file) === cardsOf(ceremonies, spare);
}
