/** Runs a command line at a terminal, and answers its prompts in order. */
import { spawn } from 'node:child_process';

export type Answers = readonly (readonly [prompt: string, typed: string])[];
export interface Shown {
  readonly code: number;
  readonly shown: string;
}

export function showAtTerminal(line: string, answers: Answers): Promise<Shown> {
  const child = spawn('script', ['--quiet', '--return', '--command', line, '/dev/null'], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  let shown = '';
  let seen = 0;
  let next = 0;
  child.stdout.on('data', (chunk: Buffer) => {
    shown += chunk.toString();
    const [prompt = '', typed = ''] = answers[next] ?? [];
    const at = next < answers.length ? shown.indexOf(prompt, seen) : -1;
    if (at < 0) return;
    seen = at + prompt.length;
    next += 1;
    child.stdin.write(typed);
  });
  return new Promise((resolve, reject) => {
    child.on('error', reject);
    child.on('close', (code) => resolve({ code: code ?? 1, shown }));
  });
}
