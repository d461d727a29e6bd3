/** Reads the values of options. */
import { InvalidArgumentError } from 'commander';

export function seconds(text: string): number {
  if (!/^\d+$/.test(text)) throw new InvalidArgumentError('expected seconds');
  return Number(text);
}
