/** Runs a program of the system. */
import { execFile } from 'node:child_process';
import { HoldfastError } from '#protocol/base';

export interface ToolOptions {
  readonly cwd?: string;
  readonly env?: NodeJS.ProcessEnv;
  readonly input?: Uint8Array | string | undefined;
}

/** Runs a program. @returns its standard output @throws `system` with the end of its error output */
export function runTool(
  program: string,
  args: readonly string[],
  options: ToolOptions = {},
): Promise<Buffer> {
  const { input, ...rest } = options;
  return new Promise((resolve, reject) => {
    const settings = { ...rest, encoding: 'buffer', maxBuffer: 1 << 28 } as const;
    const child = execFile(program, args, settings, (error, stdout, stderr) => {
      if (error === null) return resolve(stdout);
      const why = error.code === 'ENOENT' ? 'it is not installed' : stderr.toString().trim().slice(-400);
      reject(new HoldfastError('system', `${program} failed: ${why}`));
    });
    // Ignore write errors: if the program exits without reading its input, its exit code gives the reason.
    child.stdin?.on('error', () => undefined).end(input);
  });
}
