/** Remembers which spares have passed a drill, and with which cards. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { readText, writeAtomically } from '#platform/system';
import type { CeremonyHistory } from '../ceremonies/history.ts';

const fileOf = ({ folder }: CeremonyHistory, spare: string): string => join(folder, 'drills', spare);
const cardsOf = (ceremonies: CeremonyHistory, spare: string): string =>
  `${ceremonies.custodyOf(spare).ceremony}\n`;

/** A drill that fails cancels the one before. */
export function saveDrill(ceremonies: CeremonyHistory, spare: string, hasPassed: boolean): void {
  writeAtomically(fileOf(ceremonies, spare), hasPassed ? cardsOf(ceremonies, spare) : '', { isPublic: true });
}

/** A drill with earlier cards does not show that today's cards open the spare. */
export function hasPassedDrill(ceremonies: CeremonyHistory, spare: string): boolean {
  const file = fileOf(ceremonies, spare);
  return existsSync(file) && readText(file) === cardsOf(ceremonies, spare);
}
