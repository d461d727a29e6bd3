/** Runs the command line as a person does. */
import { execFile } from 'node:child_process';
import { MAIN } from '../../src/operator/local/layout.ts';
import { QUICK_START } from '../quick-start.ts';
import { canReuseProcess, type Ran, runInReusedProcess } from './runner.ts';

export { MAIN, type Ran };

export const holdfast = (...args: readonly string[]): Promise<Ran> =>
  canReuseProcess(args) ? runInReusedProcess(args) : ran(process.execPath, [...QUICK_START, MAIN, ...args]);

export function ran(program: string, args: readonly string[]): Promise<Ran> {
  return new Promise((resolve) => {
    execFile(program, args, (error, out, err) => {
      resolve({ code: error === null ? 0 : Number(error.code ?? 1), out, err });
    });
  });
}

/** @throws what the CLI wrote, unless it ended with 0 */
export async function holdfastJson(...args: readonly string[]): Promise<unknown> {
  const { code, out, err } = await holdfast(...args, '--json');
  if (code !== 0) throw new Error(err);
  return JSON.parse(out);
}
