import { spawn } from 'node:child_process';
import { once } from 'node:events';

/** Runs a program with this process's output. Waits for its end, also after an abort. */
export async function succeeds(
  command: string,
  args: readonly string[],
  signal: AbortSignal,
  env = process.env,
): Promise<boolean> {
  if (signal.aborted) return false;
  const child = spawn(command, args, { env, stdio: ['ignore', 'inherit', 'inherit'] });
  signal.addEventListener('abort', () => child.kill());
  const [code] = await once(child, 'exit');
  return code === 0;
}
