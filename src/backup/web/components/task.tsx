/** Something that takes a while and may fail: one at a time, and what went wrong in plain words. */

import { useEffect, useState } from 'preact/hooks';
import { HoldfastError, isOutOfDate } from '#protocol/base';
import { isSignedOut } from '../session.ts';
import { texts } from '../texts.ts';
import { Notice } from './page.tsx';

export interface Task {
  readonly busy: boolean;
  readonly error: unknown;
  run(work: () => Promise<void>): Promise<void>;
}

export function useTask(): Task {
  const [state, setState] = useState<{ busy: boolean; error: unknown }>({ busy: false, error: undefined });
  return {
    ...state,
    async run(work) {
      setState({ busy: true, error: undefined });
      try {
        await work();
        setState({ busy: false, error: undefined });
      } catch (error) {
        setState({ busy: false, error });
      }
    },
  };
}

/** Lets the browser ask before a reload, which would lose work without the person knowing. */
export function useWarningOnLeave(warns: boolean): void {
  useEffect(() => {
    if (!warns) return undefined;
    const warn = (event: BeforeUnloadEvent) => event.preventDefault();
    window.addEventListener('beforeunload', warn);
    return () => window.removeEventListener('beforeunload', warn);
  }, [warns]);
}

/** An expected end of what the person wanted, in words for them. */
export class UserError extends Error {}

function messageOf(error: unknown): string {
  if (error instanceof UserError) return error.message;
  if (isSignedOut(error)) return texts.welcome.again;
  if (error instanceof DOMException && error.name === 'QuotaExceededError') return texts.failed.full;
  if (error instanceof DOMException && error.name === 'AbortError') return texts.failed.cancelled;
  if (!(error instanceof HoldfastError)) return texts.failed.title;
  const unfinished = error.evidence['mayBeInForce'] ? texts.failed.unfinished : undefined;
  switch (error.code) {
    case 'no-quorum':
    case 'unreachable':
    case 'timeout':
    case 'overloaded':
    case 'quarantined':
    case 'token-unavailable':
    case 'store-unavailable':
      return unfinished ?? texts.failed.noQuorum;
    case 'account-service-away':
      return unfinished ?? texts.failed.signInUnavailable;
    case 'rate-limited':
      return unfinished ?? texts.failed.tooManyRequests;
    case 'token-full':
    case 'tenant-full':
      return unfinished ?? texts.failed.vaultFull;
    case 'unrecognised':
      return texts.failed.pageOutdated;
    case 'device-storage':
      return messageOf(error.cause);
    case 'record-lost':
      return texts.failed.recordLost;
    case 'untrusted-bundle':
    case 'untrusted-answer':
    case 'alarm':
      return isOutOfDate(error) ? texts.failed.outOfDate : texts.failed.untrusted;
    case 'stale-generation':
      return texts.failed.changed;
    case 'cooling-off':
      return texts.failed.onHold(Number(error.evidence['secondsLeft']));
    case 'request-expired':
      return texts.failed.clock;
    case 'passkey-unsuitable':
      return texts.passkey.unsuitable;
    case 'passkey-refused':
      // WebAuthn's error if the user cancelled, the request timed out, or the passkey is gone. Browsers do
      // not say which.
      return texts.passkey.unused;
    case 'malformed':
    case 'weak-passcode':
    case 'too-large':
    case 'not-allowed':
      return texts.failed.problem(error);
    default:
      return unfinished ?? texts.failed.title;
  }
}

export function Failure({ error }: { readonly error: unknown }) {
  if (error === undefined) return null;
  const details = error instanceof Error ? error.message : undefined;
  const message = messageOf(error);
  return (
    <div role="alert">
      <Notice tone="bad">
        <p>{message}</p>
        {details && !message.toLowerCase().startsWith(details.toLowerCase()) && (
          <details>
            <summary>{texts.failed.details}</summary>
            <p class="small">{details}</p>
          </details>
        )}
      </Notice>
    </div>
  );
}
