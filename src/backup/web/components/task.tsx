/** Something that takes a while and may fail: one at a time, and what went wrong in plain words. */

import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { HoldfastError } from '#protocol/base';
import { UnreadableFile } from '../files/read-files.ts';
import { isSignedIn, isSignedOut } from '../session.ts';
import { texts } from '../texts.ts';
import { Actions, Busy, Notice } from './page.tsx';

export interface Task {
  readonly busy: boolean;
  readonly error: unknown;
  run(work: () => Promise<void>): Promise<void>;
  /** Forgets the error. */
  clear(): void;
}

export function useTask(): Task {
  const [state, setState] = useState<{ busy: boolean; error: unknown }>({ busy: false, error: undefined });
  return {
    ...state,
    clear: () => setState({ busy: false, error: undefined }),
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
    // A warning must not keep a page open after a sign-out.
    const warn = (event: BeforeUnloadEvent) => isSignedIn() && event.preventDefault();
    window.addEventListener('beforeunload', warn);
    return () => window.removeEventListener('beforeunload', warn);
  }, [warns]);
}

/** An expected end of what the person wanted, in words for them. */
export class UserError extends Error {}

/** What the person typed cannot be used, so they must correct it. */
export class WrongInput extends UserError {}

const { failed } = texts;

function messageOf(error: unknown): string {
  if (error instanceof UserError) return error.message;
  if (isSignedOut(error)) return texts.welcome.again;
  if (error instanceof UnreadableFile) return failed.unreadable(error.path);
  if (error instanceof DOMException && error.name === 'NotAllowedError') return failed.notAllowed;
  if (error instanceof DOMException && error.name === 'QuotaExceededError') return failed.full;
  if (error instanceof DOMException && error.name === 'AbortError') return failed.cancelled;
  if (!(error instanceof HoldfastError)) return failed.title;
  const isInput = ['malformed', 'too-large', 'not-allowed'].includes(error.code);
  return texts.problems[error.code] ?? (isInput ? failed.problem(error) : failed.title);
}

export function Failure({ error }: { readonly error: unknown }) {
  if (error === undefined) return null;
  const cause = error instanceof UserError || error instanceof UnreadableFile ? error.cause : error;
  const details = cause instanceof Error ? cause.message : undefined;
  return (
    <div role="alert">
      <Notice tone="bad">
        <p>{messageOf(error)}</p>
        {details && (
          <details>
            <summary>{texts.failed.details}</summary>
            <p class="small">{details}</p>
          </details>
        )}
      </Notice>
    </div>
  );
}

interface TaskActionsProps {
  readonly task: Pick<Task, 'busy' | 'error'>;
  readonly working?: string;
  readonly children: ComponentChildren;
}

/** Shows the buttons that begin a task, its progress in their place, and then its error. */
export function TaskActions({ task, working = texts.protect.working, children }: TaskActionsProps) {
  return (
    <>
      <Failure error={task.error} />
      {task.busy ? <Busy text={working} /> : <Actions>{children}</Actions>}
    </>
  );
}
