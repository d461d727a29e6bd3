/**
 * A node checks itself with a TLS handshake to its public address, as a client would. So it can report that
 * clients cannot connect before one tries. The token signs each handshake, so the check also detects an HSM
 * that lost its sessions, and the token is then opened again.
 */
import { connect, createSecureContext, type SecureContext } from 'node:tls';
import type { Address } from '#platform/http';
import { type LogEvent, messageOf } from '../../core/log.ts';
import { startLoop } from '../../core/tasks/loop.ts';

const EVERY_MS = 30_000;
const AGAIN_MS = 2_000;
/** Long enough that a busy machine does not count as unreachable. */
const LIMIT_MS = 15_000;
/** Consecutive failures before the node reports `deaf`. The first failure may have reopened the token. */
const FAILURES_MIN = 2;

export interface SelfCheck {
  /** Why nobody can connect; undefined while clients can. */
  readonly deaf: () => string | undefined;
  readonly stop: () => Promise<void>;
}

export function startSelfCheck(address: Address, logEvent: LogEvent, everyMs = EVERY_MS): SelfCheck {
  let failures = 0;
  let why = '';
  // Shared by all handshakes, and without the system's authorities, which take milliseconds to load.
  const secureContext = createSecureContext({ ca: [] });
  const loop = startLoop(
    async (stop) => {
      await handshake(address, secureContext, AbortSignal.any([stop, AbortSignal.timeout(LIMIT_MS)]));
      if (failures >= FAILURES_MIN) logEvent('hears-again', {});
      failures = 0;
      return everyMs;
    },
    (error) => {
      failures += 1;
      why = messageOf(error);
      if (failures === FAILURES_MIN) logEvent('deaf', { why });
    },
    AGAIN_MS,
  );
  return { deaf: () => (failures >= FAILURES_MIN ? why : undefined), stop: loop.stop };
}

function handshake({ host, port }: Address, secureContext: SecureContext, stop: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    // Only this process listens there, so the certificate needs no check.
    const socket = connect({ host, port, secureContext, rejectUnauthorized: false });
    const giveUp = () => socket.destroy(new Error('no answer to a TLS handshake in time'));
    stop.addEventListener('abort', giveUp, { once: true });
    socket.once('secureConnect', () => {
      resolve();
      socket.destroy();
    });
    socket.once('error', reject);
    socket.once('close', () => {
      stop.removeEventListener('abort', giveUp);
      reject(new Error('the TLS handshake was broken off'));
    });
  });
}
