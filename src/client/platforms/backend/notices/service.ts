/** Receives the nodes' notices, and sends one message for each request (docs/integrate/support.md). */
import { fail, readAtMost, systemClock } from '#protocol/base';
import { sleep } from '../../../vault/transport/abort.ts';
import { dueMessages, GATHER_MS, type NoticeMessage } from './messages.ts';
import type { NoticeStore } from './store.ts';
import { type NoticeFleet, verifyNotices } from './verify.ts';

/** Options of `noticeService`. */
export interface NoticeServiceOptions {
  /** The fleet whose nodes may send notices. */
  readonly fleet: NoticeFleet;
  /** Where notices are kept, such as `sqliteNoticeStore(db)`. */
  readonly store: NoticeStore;
  /** Puts a message into your queue. While it throws, later messages wait. After a crash it may get one again. */
  readonly send: (message: NoticeMessage) => unknown;
}

/** The part of an app's backend that tells people what has happened to their accounts. */
export interface NoticeService {
  /** Verifies and stores the notices of a POST to the webhook. Answer with an error if it throws. */
  readonly receive: (request: Request) => Promise<Response>;
  /** Sends the messages that are due. Calls run one at a time. It throws what `send` or the store throws. */
  readonly sendDue: (nowMs?: number) => Promise<void>;
  /** Calls `sendDue` every ten seconds until the signal aborts, and passes each failure to `onError`. */
  readonly run: (options: {
    readonly signal?: AbortSignal;
    readonly onError: (error: unknown) => void;
  }) => Promise<void>;
}

const INTERVAL_MS = 10_000;
/** Anybody can post to the webhook, and the body is read before its signature is checked. A node sends 100 short notices. */
const BODY_BYTES_MAX = 1_000_000;

/**
 * Makes the service behind your webhook. Run only one for each store.
 * @param options the fleet, the store, and your function that sends a message
 * @returns the service
 * @throws nothing: it does nothing before the first call
 * @example
 * const start = (options: Parameters<typeof noticeService>[0]) => noticeService(options).run({ onError: console.error });
 */
export function noticeService({ fleet, store, send }: NoticeServiceOptions): NoticeService {
  async function sendAll(nowMs = systemClock()): Promise<void> {
    for (const message of dueMessages(await store.open(), nowMs)) {
      if (await store.wasSent(message.id)) continue;
      await send(message);
      await store.markSent(message.id);
    }
    await store.close(nowMs - GATHER_MS);
  }

  let last: Promise<unknown> = Promise.resolve();
  function sendDue(nowMs?: number): Promise<void> {
    const sending = last.then(() => sendAll(nowMs));
    last = sending.catch(() => undefined);
    return sending;
  }

  return {
    async receive(request) {
      const body = await readAtMost(request, BODY_BYTES_MAX).catch((error: unknown) =>
        fail('malformed', `the body is incomplete, or has more than ${BODY_BYTES_MAX} bytes`, {}, error),
      );
      for (const notice of verifyNotices(fleet, request.headers, body)) await store.add(notice);
      return new Response(null, { status: 204 });
    },
    sendDue,
    async run({ signal, onError }) {
      while (!signal?.aborted) {
        await sendDue().catch(onError);
        await sleep(INTERVAL_MS, signal).catch(() => undefined);
      }
    },
  };
}
