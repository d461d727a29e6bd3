/** What this device remembers of its own backups: its random device id, and when it last backed up what. */
import { z } from 'zod';
import { EVERY } from './schedule.ts';

const scheduled = z.strictObject({
  every: z.enum(EVERY),
  sinceMs: z.int(),
  /** The command that shows the output of the scheduled backups. */
  messages: z.string(),
});
const last = z.strictObject({
  folder: z.string(),
  target: z.string(),
  atMs: z.int(),
  /** When the person last checked that the backups there can be opened (`holdfast check`). */
  checkedMs: z.int().exactOptional(),
  /** Set while `holdfast schedule` repeats the backup. */
  scheduled: scheduled.exactOptional(),
});
export const made = z.strictObject({
  /** Random. It is part of the name of each version (archive/version.ts). */
  device: z.string().regex(/^[0-9a-f]{8}$/),
  /** The last good backup of each folder to each target. */
  last: z.array(last),
});

export type Made = z.output<typeof made>;
export type Scheduled = z.output<typeof scheduled>;
