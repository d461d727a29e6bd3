/** Something that takes a while and may fail: one at a time, and what went wrong in plain words. */

import { useEffect, useState } from 'preact/hooks';
import type { Refusals } from '#client';
import { HoldfastError } from '#protocol/base';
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
export class UserError extends Error {
  /** The reason that the nodes agree on, for whoever helps the person. */
  readonly details: string | undefined;
  readonly code: string | undefined;

  constructor(message: string, { agreed, cause }: Pick<Refusals, 'agreed'> & ErrorOptions = {}) {
    super(message, { cause });
    this.code = agreed?.code;
    this.details = agreed && `${agreed.code}: ${agreed.message}`;
  }
}

function messageOf(error: unknown): string {
  if (error instanceof UserError)
    return error.code === 'request-expired' ? texts.failed.clock : error.message;
  if (isSignedOut(error)) return texts.welcome.again;
  if (error instanceof DOMException && error.name === 'QuotaExceededError') return texts.failed.full;
  if (error instanceof DOMException && error.name === 'AbortError') return texts.failed.cancelled;
  if (!(error instanceof HoldfastError)) return texts.failed.title;
  const isAnswer = error.code === 'cooling-off' || error.code === 'cancelled';
  if (error.evidence['mayBeInForce'] && !isAnswer) return texts.failed.unfinished;
  switch (error.code) {
    case 'no-quorum':
    case 'unreachable':
    case 'timeout':
    case 'overloaded':
    case 'quarantined':
    case 'token-unavailable':
      return texts.failed.noQuorum;
    case 'device-storage':
      return messageOf(error.cause);
    case 'superseded':
      return texts.failed.changed;
    case 'record-lost':
      return texts.failed.recordLost;
    case 'untrusted-bundle':
    case 'untrusted-answer':
    case 'alarm':
      return texts.failed.untrusted;
    case 'stale-generation':
      return texts.failed.superseded;
    case 'cooling-off':
      return texts.failed[error.evidence['onHold'] ? 'onHold' : 'waiting'](
        Number(error.evidence['secondsLeft']),
      );
    case 'request-expired':
      return texts.failed.clock;
    case 'passkey-unsuitable':
      return texts.passkey.unsuitable;
    case 'passkey-refused':
      // Of WebAuthn: the person cancelled, nobody came, or the passkey is gone. Browsers do not say which.
      return error.cause instanceof DOMException && error.cause.name === 'NotAllowedError'
        ? texts.passkey.unused
        : texts.failed.problem(error);
    case 'malformed':
    case 'weak-passcode':
    case 'too-large':
    case 'not-allowed':
      return texts.failed.problem(error);
    default:
      return texts.failed.title;
  }
}

export function Failure({ error }: { readonly error: unknown }) {
  if (error === undefined) return null;
  const details =
    error instanceof UserError ? error.details : error instanceof Error ? error.message : undefined;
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
