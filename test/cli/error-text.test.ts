/** Tests how the CLI words an error for a person: no internal fields, and advice that fits the cause. */
import { describe, expect, it } from 'vitest';
import { explainChange } from '../../src/backup/device/account/results.ts';
import { adviceForProgram, describeError } from '../../src/platform/terminal/error-text.ts';
import { type Code, codes, type Evidence, HoldfastError } from '../../src/protocol/base/errors.ts';

const shown = (code: Code, message: string, evidence?: Evidence): string =>
  describeError(new HoldfastError(code, message, evidence));

describe('the details of describeError', () => {
  it.each<Evidence>([
    { isRecoveryCode: true, reason: 'recovery-code' },
    { reason: 'too-short', pin: true, pinDigits: 6, passwordLength: 8 },
    { onHold: true, untilMs: 1_800_000_000_000 },
    { timedOut: 1, mayArrive: true },
    { aFlagOfALaterRelease: false },
  ])('omit the fields for programs in %j', (evidence) => {
    expect(shown('malformed', 'it failed', evidence)).toBe('error: malformed: it failed');
  });

  it('keep the node and the path that an operator needs', () => {
    expect(shown('configuration', 'it failed', { node: 'node-2', path: '/etc/holdfast' })).toBe(
      'error: configuration: it failed (node: node-2, path: /etc/holdfast)',
    );
  });

  it('omit a path that the message already names', () => {
    expect(shown('path', '/etc/holdfast is missing', { path: '/etc/holdfast' })).toBe(
      'error: path: /etc/holdfast is missing',
    );
  });

  it('have labels in plain words', () => {
    const evidence = { got: 9, bytesMax: 4, deadlineMs: 500, onlyInImage: 'curl' };
    expect(shown('too-large', 'it failed', evidence)).toContain(
      '(found: 9, maximum bytes: 4, deadline in ms: 500, only in image: curl)',
    );
  });

  it('keep both halves of a comparison, even if they are booleans', () => {
    expect(shown('malformed', 'a flag is wrong', { expected: true, got: false })).toContain(
      '(expected: true, found: false)',
    );
  });
});

describe('the advice of describeError', () => {
  it('is omitted if the message names the command to run', () => {
    expect(shown('unreachable', 'it failed. Run: holdfast doctor')).not.toContain('next:');
  });

  it('does not tell a person whose key was replaced to fetch a newer version', () => {
    const message = 'this backup key was replaced: recover the current one with the passcode';
    expect(shown('superseded', message)).toBe(`error: superseded: ${message}`);
  });

  it('tells an operator to run doctor if a node serves newer keys', () => {
    expect(shown('superseded', 'this node serves a newer entry', { sequence: 4, offered: 3 })).toMatch(
      /\(sequence: 4, offered: 3\)\n {2}next: .*holdfast doctor/,
    );
  });

  it('does not ask for more digits if the passcode is refused as the old one', () => {
    expect(shown('weak-passcode', 'this is the old passcode', { isOld: true })).not.toContain('next:');
    expect(shown('weak-passcode', 'this passcode is too easy to guess')).toContain(
      'next: Choose more digits',
    );
  });

  it('does not mention guesses when an HSM times out', () => {
    expect(shown('timeout', 'the token did not answer in time')).not.toContain('guess');
  });

  it('says in words that an interrupted change may have taken effect', () => {
    const text = shown('unreachable', 'no node answered', { mayBeInForce: true });
    expect(text).toMatch(/next: .* The change may already have taken effect\.$/);
    expect(text).not.toContain('mayBeInForce');
  });

  it.each(Object.keys(codes) as Code[])('for %s does not address a program', (code) => {
    expect(shown(code, 'it failed')).not.toMatch(
      /Retry-After|AbortSignal|resetStorage|generation\b[^:]|votes/,
    );
  });
});

it("adviceForProgram returns the error registry's advice even where a person gets none", () => {
  expect(adviceForProgram(new HoldfastError('superseded', 'it failed'))).toBe(codes.superseded.next);
});

it.each(['cancelled', 'held-elsewhere', 'no-quorum'] as const)(
  'the CLI’s own message for %s keeps the doubt whether the change took effect',
  (code) => {
    const error = new HoldfastError(code, 'as the SDK says it', { mayBeInForce: true });
    expect(() => explainChange(error)).toThrow(expect.objectContaining({ code, evidence: error.evidence }));
  },
);
