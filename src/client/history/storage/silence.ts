/**
 * Detects stalled requests, on which nothing arrives any more, as after a change from Wi-Fi to mobile data.
 */

/**
 * The assumed upload rate, 64 kbit/s. `fetch` does not show an upload's progress, so its timeout is based on
 * this.
 */
const UPLOAD_BYTES_PER_MS = 8;

/** The state that all requests of one storage share. */
export class Traffic {
  /** How often data has arrived on any request. */
  arrivals = 0;
  /** False once a response had no body stream. A download then shows no progress until it has ended. */
  showsProgress = true;
  /**
   * True if the last upload exceeded its time limit. The link may be slower than assumed, so the next upload is not
   * aborted for being late.
   */
  isUploadOverdue = false;
}

interface Request {
  readonly traffic: Traffic;
  readonly idleMs: number;
  readonly uploadBytes: number;
  /**
   * A retry is not aborted while data arrives for other requests. It may only be queued behind them, as in a
   * browser.
   */
  readonly isRetry: boolean;
}

export class SilenceWatch {
  readonly #request: Request;
  readonly #onSilence: () => void;
  /** True while an upload is waiting for its response, and is within its time limit. */
  #isUploadInTime: boolean;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(request: Request, onSilence: () => void) {
    this.#request = request;
    this.#onSilence = onSilence;
    const { traffic, idleMs, uploadBytes } = request;
    this.#isUploadInTime = uploadBytes > 0;
    const isSpared = uploadBytes > 0 && traffic.isUploadOverdue;
    this.#wait(idleMs + uploadBytes / UPLOAD_BYTES_PER_MS, () => {
      this.#judgeUpload(true);
      if (!isSpared) onSilence();
    });
  }

  noteArrival(): void {
    this.#judgeUpload(false);
    this.#request.traffic.arrivals += 1;
    this.#wait(this.#request.idleMs);
  }

  stop(): void {
    clearTimeout(this.#timer);
  }

  #judgeUpload(isOverdue: boolean): void {
    if (this.#isUploadInTime) this.#request.traffic.isUploadOverdue = isOverdue;
    this.#isUploadInTime = false;
  }

  #wait(ms: number, onSilence = this.#onSilence): void {
    const { traffic, isRetry, idleMs } = this.#request;
    const { arrivals, showsProgress } = traffic;
    this.stop();
    if (!showsProgress || !Number.isFinite(ms)) return;
    this.#timer = setTimeout(
      () => (isRetry && traffic.arrivals > arrivals ? this.#wait(idleMs, onSilence) : onSilence()),
      ms,
    );
  }
}
