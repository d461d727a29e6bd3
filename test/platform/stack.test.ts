import { expect, test } from 'vitest';
import { stackOf } from '../../src/platform/terminal/report.ts';

test.each(['', '\n', '\n\n    at ', '\r', '\u2028', '\u2029'])(
  "a logged stack trace omits the error's message, even if that contains %j",
  (inside) => {
    const stack = stackOf(new TypeError(`271828${inside}271828`));
    expect(stack).toMatch(/^TypeError\n +at /);
    expect(stack).not.toContain('271828');
  },
);
