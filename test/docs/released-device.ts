/** A user's device that still runs the CLI of an earlier release. */
import { join } from 'node:path';
import { commitOf } from '../compat/releases.ts';
import { checkOut } from '../e2e/earlier-releases.ts';
import { QUICK_START } from '../quick-start.ts';
import { type Machine, user } from './machines.ts';

export const onRelease = (machine: Machine, version: string) => (args: string) => {
  const main = join(checkOut(commitOf(version)), 'src/cli/main.ts');
  const command = `'${process.execPath}' ${QUICK_START.join(' ')} '${main}'`;
  return machine.type(`${command} ${args} --home ~/device-${version}`, user());
};
