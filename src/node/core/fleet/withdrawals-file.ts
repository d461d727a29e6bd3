/**
 * The file in which a core keeps its votes to withdraw spares. No other node can restore these votes, so
 * there are two copies. Each has a checksum, and a version number that reveals a lost write.
 */
import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { writeAtomically } from '#platform/system';
import { fail } from '#protocol/base';

export interface WithdrawalsFile {
  /** @returns undefined only if nothing was ever written, or all is gone */
  read(): string | undefined;
  /** Durable when it returns. */
  write(text: string): void;
}

interface Version {
  readonly number: number;
  readonly text: string;
}

function encode({ number, text }: Version): string {
  const body = `${number}\n${text}`;
  return `${hash('sha256', body)}\n${body}`;
}

function readCopy(path: string): Version | 'absent' | 'damaged' {
  let content: string;
  try {
    content = readFileSync(path, 'utf8');
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ENOENT' ? 'absent' : 'damaged';
  }
  const [, number, ...lines] = content.split('\n');
  const version = { number: Number(number), text: lines.join('\n') };
  return encode(version) === content ? version : 'damaged';
}

/** @param onRepair called for each copy that was rewritten from the other copy */
export function withdrawalsFile(path: string, onRepair: (why: string) => void): WithdrawalsFile {
  const paths = [path, `${path}.mirror`];
  let latest = 0;
  return {
    read() {
      const copies = paths.map((path) => ({ path, found: readCopy(path) }));
      if (copies.every(({ found }) => found === 'absent')) return undefined;
      const whole = copies.flatMap(({ found }) => (typeof found === 'string' ? [] : [found]));
      const [newest] = whole.sort((copy, other) => other.number - copy.number);
      if (newest === undefined)
        return fail(
          'system',
          `neither ${paths.join(' nor ')} can be read whole, so this node does not know which spares it has voted to withdraw. ` +
            'Repair the disk. If they stay damaged, remove both, and start the node only while no withdrawal is under way',
        );
      for (const { path: copyPath, found } of copies) {
        if (typeof found !== 'string' && found.number === newest.number) continue;
        writeAtomically(copyPath, encode(newest));
        onRepair(
          `${copyPath} was ${typeof found === 'string' ? found : 'outdated'}, and is repaired from its copy`,
        );
      }
      latest = newest.number;
      return newest.text;
    },
    write(text) {
      latest += 1;
      for (const copyPath of paths) writeAtomically(copyPath, encode({ number: latest, text }));
    },
  };
}
