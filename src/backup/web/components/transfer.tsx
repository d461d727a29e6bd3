/** Long work on files: how far it is, how fast, how long still, and a way to stop it. */
import { useEffect, useRef, useState } from 'preact/hooks';
import { texts } from '../texts.ts';
import { type Task, useTask, useWarningOnLeave } from './task.tsx';

/** The bar moves a few times a second, however small the chunks are. */
const TICK_MS = 200;

export interface Transfer extends Omit<Task, 'run'> {
  /**
   * Runs a transfer, and shows its progress.
   * @param total bytes to be read @param work gets a function that counts them, and a signal to stop
   */
  run(
    total: number,
    work: (read: (bytes: number) => void, signal: AbortSignal) => Promise<void>,
  ): Promise<void>;
  readonly done: number;
  readonly total: number;
  readonly perSecond: number;
  cancel(): void;
}

export function useTransfer(): Transfer {
  const task = useTask();
  const stop = useRef<AbortController>(undefined);
  const [at, setAt] = useState({ done: 0, total: 0, perSecond: 0 });
  useWarningOnLeave(task.busy);
  // No work continues where nobody can see or stop it.
  useEffect(() => () => stop.current?.abort(), []);
  return {
    ...task,
    ...at,
    cancel: () => stop.current?.abort(),
    run: (total, work) =>
      task.run(async () => {
        const controller = new AbortController();
        stop.current = controller;
        const startedMs = performance.now();
        let done = 0;
        let shown = 0;
        setAt({ done, total, perSecond: 0 });
        const read = (bytes: number) => {
          done += bytes;
          const now = performance.now();
          if (now - shown < TICK_MS) return;
          shown = now;
          setAt({ done, total, perSecond: (done / (now - startedMs)) * 1000 });
        };
        await work(read, controller.signal);
      }),
  };
}

export function TransferCard({ transfer, title }: { readonly transfer: Transfer; readonly title: string }) {
  const { done, total, perSecond, cancel } = transfer;
  // Disable the top bar, because its links would lose the transfer as a reload would. The button below
  // cancels it.
  useEffect(() => {
    const top = document.querySelector<HTMLElement>('.top');
    if (top === null) return undefined;
    top.inert = true;
    return () => {
      top.inert = false;
    };
  }, []);
  return (
    <section class="card">
      <h2>{title}</h2>
      <progress aria-label={title} max={Math.max(1, total)} value={done} />
      <div class="row apart">
        <span class="muted small number">{texts.progress(done, total, perSecond)}</span>
        <button type="button" onClick={cancel}>
          {texts.cancel}
        </button>
      </div>
    </section>
  );
}
