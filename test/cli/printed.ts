/** For commands that run in the test's own process. */
import { vi } from 'vitest';

/** @returns all that `work` has printed */
export async function printedBy(work: () => unknown): Promise<string> {
  const spies = [process.stdout, process.stderr].map((stream) => vi.spyOn(stream, 'write'));
  let screen = '';
  for (const spy of spies)
    spy.mockImplementation((text) => {
      screen += text;
      return true;
    });
  try {
    await work();
    return screen;
  } finally {
    for (const spy of spies) spy.mockRestore();
  }
}
