/** Schedules passcode reminders, which keep people from forgetting their passcode. */

/** When to ask for the passcode next. Keep it as JSON. */
export interface Reminder {
  /** When the reminder is due, in milliseconds since 1970. */
  readonly dueMs: number;
  /** The days from the last reminder to this one. */
  readonly days: number;
}

const DAYS = [1, 3, 7, 14, 28];

/**
 * Plans the next reminder. The interval grows with each right answer, from 1 day over 3, 7 and 14 to 28, and
 * shrinks by a step with a wrong one.
 * @param nowMs milliseconds since 1970
 * @param last the reminder that was just answered; leave it out after a new passcode
 * @param wasRight whether the first answer was right
 * @returns the next reminder
 * @example
 * const reminder = nextReminder(Date.now(), { dueMs: 0, days: 3 }, await vault.checkPasscode(typed, key));
 */
export function nextReminder(nowMs: number, last?: Reminder, wasRight = true): Reminder {
  const before = last?.days ?? 0;
  const next = wasRight ? DAYS.find((day) => day > before) : DAYS.filter((day) => day < before).pop();
  const days = next ?? (wasRight ? Math.max(...DAYS) : Math.min(...DAYS));
  return { dueMs: nowMs + days * 86_400_000, days };
}
