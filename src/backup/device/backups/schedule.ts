/**
 * Jobs that make regular, unattended backups: for systemd (systemd.service(5), systemd.timer(5)), and on a
 * Mac for launchd (launchd.plist(5)).
 */
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import type { Schedule } from '../state.ts';

export interface JobSpec {
  readonly folder: string;
  readonly target: string;
  readonly every: Schedule['every'];
  /** The whole command line of the backup. */
  readonly command: readonly string[];
  /** Environment variables. Everybody can read them, so they must not be secret. */
  readonly variables?: Readonly<Record<string, string>>;
}

type Commands = readonly (readonly [string, ...string[]])[];

export interface Job {
  /** The contents of its files, by their paths. */
  readonly files: Readonly<Record<string, string>>;
  readonly begin: Commands;
  readonly end: Commands;
  /** Where to read the output of the scheduled backups. */
  readonly messages: string;
}

/** The same folder and target always have the same name, so a new plan replaces the old one. */
export function jobName({ folder, target }: Pick<JobSpec, 'folder' | 'target'>): string {
  const digest = createHash('sha256')
    .update(JSON.stringify([folder, target]))
    .digest('hex');
  return `holdfast-backup-${digest.slice(0, 8)}`;
}

/**
 * Builds the systemd service and timer for a scheduled backup.
 * @param settings the folder of the person's settings, such as `~/.config`
 */
export function systemdJob(plan: JobSpec, settings: string): Job {
  const { folder, every, command, variables = {} } = plan;
  // In `Environment=`, systemd expands only `%`, so `$` stays unescaped.
  const environment = Object.entries(variables).map(
    (pair) => `Environment=${quoted(pair.join('=')).replaceAll('$$', '$')}\n`,
  );
  const name = jobName(plan);
  const what = `Back up ${folder.replace(/[\p{Cc}%]/gu, '_')} with Holdfast`;
  const unit = (kind: string) => join(settings, 'systemd', 'user', `${name}.${kind}`);
  const systemctl = (...args: readonly string[]) => ['systemctl', '--user', ...args] as const;
  return {
    files: {
      [unit('service')]: `[Unit]
Description=${what}

[Service]
Type=oneshot
Nice=10
IOSchedulingClass=idle
${environment.join('')}ExecStart=${command.map(quoted).join(' ')}
`,
      // A computer that was off makes the backup when it is on again.
      [unit('timer')]: `[Unit]
Description=${what}, ${every}

[Timer]
OnCalendar=${every}
RandomizedDelaySec=15min
Persistent=true

[Install]
WantedBy=timers.target
`,
    },
    begin: [systemctl('daemon-reload'), systemctl('enable', '--now', `${name}.timer`)],
    end: [systemctl('disable', '--now', `${name}.timer`)],
    messages: `journalctl --user -u ${name}`,
  };
}

/** systemd.service(5), "Command lines": it expands `%` and `$` even in quotes. */
function quoted(word: string): string {
  const escaped = word
    .replace(/[\\"]/g, '\\$&')
    .replaceAll('%', '%%')
    .replaceAll('$', '$$$$')
    .replaceAll('\n', '\\n');
  return `"${escaped}"`;
}

/**
 * Jobs run at noon: a sleeping Mac catches up when it wakes, but one that is switched off skips the backup.
 */
const CALENDAR: Readonly<Record<JobSpec['every'], Readonly<Record<string, number>>>> = {
  hourly: { Minute: 0 },
  daily: { Hour: 12, Minute: 0 },
  weekly: { Weekday: 1, Hour: 12, Minute: 0 },
};

/**
 * Builds the launchd job for a scheduled backup.
 * @param home the user's home folder @param uid the numeric user id
 */
export function launchdJob(plan: JobSpec, home: string, uid: number): Job {
  const name = jobName(plan);
  const file = join(home, 'Library', 'LaunchAgents', `${name}.plist`);
  const messages = join(home, 'Library', 'Logs', `${name}.log`);
  const args = plan.command.map((word) => `    <string>${escaped(word)}</string>`);
  const times = Object.entries(CALENDAR[plan.every]).map(
    ([unit, at]) => `    <key>${unit}</key><integer>${at}</integer>`,
  );
  const variables = Object.entries(plan.variables ?? {}).map(
    ([key, value]) => `<key>${key}</key><string>${escaped(value)}</string>`,
  );
  const end = ['launchctl', 'bootout', `gui/${uid}/${name}`] as const;
  return {
    files: {
      [file]: `<?xml version="1.0" encoding="UTF-8"?>
<!DOCTYPE plist PUBLIC "-//Apple//DTD PLIST 1.0//EN" "http://www.apple.com/DTDs/PropertyList-1.0.dtd">
<plist version="1.0">
<dict>
  <key>Label</key><string>${name}</string>
  <key>ProgramArguments</key>
  <array>
${args.join('\n')}
  </array>
  <key>StartCalendarInterval</key>
  <dict>
${times.join('\n')}
  </dict>
  <key>EnvironmentVariables</key><dict>${variables.join('')}</dict>
  <key>ProcessType</key><string>Background</string>
  <key>StandardOutPath</key><string>${escaped(messages)}</string>
  <key>StandardErrorPath</key><string>${escaped(messages)}</string>
</dict>
</plist>
`,
    },
    // A job of this name that runs already must end first.
    begin: [end, ['launchctl', 'bootstrap', `gui/${uid}`, file]],
    end: [end],
    messages,
  };
}

const escaped = (word: string): string =>
  word.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
