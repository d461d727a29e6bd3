/** A prompter for tests: a rehearsal in which the test decides what people say. */

import type { Person } from '../../../src/operator/ceremony/participants.ts';
import { kindOf } from '../../../src/operator/ceremony/plans/kinds.ts';
import { exampleOf } from '../../../src/operator/ceremony/plans/templates.ts';
import { RehearsalPrompter } from '../../../src/operator/ceremony/run/rehearsal.ts';
import type { Exception, Reply } from '../../../src/operator/ceremony/run/session.ts';
import { toBase64url } from '../../../src/protocol/base/bytes.ts';

const NOW_MS = Date.parse('2026-01-01T00:00:00Z');

/** Parameters as somebody would fill them in, without anything random. */
export function exampleParameters(plan: string): Record<string, unknown> {
  const template = kindOf(plan).attended?.template?.({ nodes: 3, softhsm: true, nowMs: NOW_MS });
  const example = exampleOf(template) as Record<string, unknown>;
  return 'pages' in example ? { ...example, pages: 2 } : example;
}

export class ScriptedPrompter extends RehearsalPrompter {
  /** Everything that was shown. */
  readonly shown: string[] = [];
  /** Every statement that was confirmed, and by whom. */
  readonly asked: { readonly by: Person; readonly statement: string }[] = [];
  /** Somebody says no to the first statement that matches, once. */
  refuse: RegExp | undefined;
  /** Somebody reports this exception before confirming the first statement that matches, once. */
  exception: { readonly at: RegExp; readonly told: Exception } | undefined;
  /** What people say when a condition does not hold. */
  excused: Exception | undefined;

  override print(text = ''): void {
    this.shown.push(text);
  }

  override async confirm(by?: Person, statement = ''): Promise<Reply> {
    if (by !== undefined) this.asked.push({ by, statement });
    if (this.refuse?.test(statement)) {
      this.refuse = undefined;
      return { confirmed: false, exceptions: [] };
    }
    if (this.exception?.at.test(statement)) {
      const { told } = this.exception;
      this.exception = undefined;
      return { confirmed: true, exceptions: [told] };
    }
    return { confirmed: true, exceptions: [] };
  }

  override async requestException(): Promise<undefined> {
    return this.excused as undefined;
  }

  keyOf(name: string): string {
    return this.signerOf(name).key;
  }
}

export const aKey = toBase64url(new Uint8Array(32).fill(1));
