/** What the scenarios of a dead spare share under both custodies. */
import { expect } from 'vitest';
import { type Machine, user } from './machines.ts';
import { readPage } from './pages.ts';
import { onLastRelease } from './released-device.ts';

const lines = readPage('docs/operate/restore.md')
  .split('\n')
  .map((line) => line.trim());

export function deadSpareSteps(operator: Machine) {
  /** The manual's command that begins so. */
  const pageCommand = (start: string): string => lines.find((line) => line.startsWith(start)) ?? 'false';
  let restores = 0;
  return {
    pageCommand,
    onOldDevice: onLastRelease(operator),
    snapshot: () => operator.type(`rm -f monday.snapshot; ${pageCommand('holdfast deploy snapshot')}`),
    /** By default on the device that made the backup, which knows the first spare. */
    async restore(run = (args: string) => operator.type(`holdfast ${args}`, user())): Promise<string> {
      const target = `~/restored-${++restores}`;
      const screen = await run(`restore ~/backups --to ${target}`);
      expect(screen).toContain('Passcode');
      await operator.type(`diff -r ~/Documents ${target}`);
      return screen;
    },
  };
}
