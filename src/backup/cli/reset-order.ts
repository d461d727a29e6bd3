/** The option that gives a tenant's signed order to reset an account. */
import { Option } from 'commander';
import { parseResetOrder, type ResetOrder } from '#client';
import { readText } from '#platform/system';

export interface ResetOrderOptions {
  readonly resetOrder?: string;
  /** The name that earlier releases had. */
  readonly freed?: string;
}

export const oldResetOrderOption = (): Option =>
  new Option('--freed <file>').hideHelp().conflicts('resetOrder');

export function readResetOrder({ resetOrder, freed }: ResetOrderOptions): ResetOrder | undefined {
  const file = resetOrder ?? freed;
  const key = freed === undefined ? '--reset-order' : '--freed';
  return file === undefined ? undefined : parseResetOrder(readText(file, { key }));
}
