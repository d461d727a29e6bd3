/** Combines the progress of a call's steps into one figure that never decreases. Pure. */
import type { HistoryProgress } from '../history/types.ts';
import type { BackupsProgress } from './state/types.ts';

export type Phase = BackupsProgress['phase'];

const NOTHING: HistoryProgress = {
  done: 0,
  total: 0,
  bytes: 0,
  totalBytes: 0,
  uploadedBytes: 0,
  downloadedBytes: 0,
};

export class Progress {
  readonly #phases = new Map<Phase, HistoryProgress>();
  readonly #onProgress: (progress: BackupsProgress) => void;

  constructor(onProgress: (progress: BackupsProgress) => void) {
    this.#onProgress = onProgress;
  }

  /** Adds a phase's size to the total. Once any bytes are reported, the total is fixed, and this does nothing. */
  expect(phase: Phase, totalBytes: number): void {
    if (totalBytes > 0 && this.#sum(phase).bytes === 0) this.#phases.set(phase, { ...NOTHING, totalBytes });
  }

  /** Applies a `History` call's progress report. A phase may make several calls, each counting from zero. */
  report(phase: Phase, step: HistoryProgress): void {
    if (!this.#phases.has(phase)) this.expect(phase, step.totalBytes);
    const before = this.#phases.get(phase);
    if (before === undefined) return;
    const { totalBytes } = before;
    // Compute from the remaining bytes, so that bytes that need no transfer count as done. A check counts only
    // snapshots.
    const leftBytes =
      step.totalBytes > 0
        ? step.totalBytes - step.bytes
        : Math.ceil(totalBytes * (1 - step.done / (step.total || 1)));
    this.#phases.set(phase, {
      done: Math.max(before.done, step.done),
      total: Math.max(before.total, step.total),
      bytes: Math.max(before.bytes, totalBytes - leftBytes),
      totalBytes,
      uploadedBytes: Math.max(before.uploadedBytes, step.uploadedBytes),
      downloadedBytes: Math.max(before.downloadedBytes, step.downloadedBytes),
    });
    this.#onProgress(this.#sum(phase));
  }

  finish(phase: Phase): void {
    const { bytes = 0, totalBytes = 0 } = this.#phases.get(phase) ?? {};
    if (bytes < totalBytes) this.report(phase, { ...NOTHING, bytes: totalBytes, totalBytes });
  }

  #sum(phase: Phase): BackupsProgress {
    const sum = { phase, done: 0, total: 0, bytes: 0, totalBytes: 0, uploadedBytes: 0, downloadedBytes: 0 };
    for (const { done, total, bytes, totalBytes, uploadedBytes, downloadedBytes } of this.#phases.values()) {
      sum.done += done;
      sum.total += total;
      sum.bytes += bytes;
      sum.totalBytes += totalBytes;
      sum.uploadedBytes += uploadedBytes;
      sum.downloadedBytes += downloadedBytes;
    }
    return sum;
  }
}
