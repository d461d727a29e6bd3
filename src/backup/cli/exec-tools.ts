/**
 * How other backup programs get their passwords (exec.ts). Most can run a command that prints the password.
 * The others get a wrapper script, which runs that command and then starts the program. So a password never
 * appears in an argument or a file. It appears in the environment only for a program that accepts it nowhere
 * else.
 */
import { quoted } from '../device/backups/askpass.ts';

/** For each program, the environment variable that names its password command. */
export const COMMAND_VARIABLES = {
  restic: 'RESTIC_PASSWORD_COMMAND',
  borg: 'BORG_PASSCOMMAND',
  rclone: 'RCLONE_PASSWORD_COMMAND',
};
/** Environment variables that would override the password commands. */
export const OVERRIDING_VARIABLES = [
  'RESTIC_PASSWORD',
  'RESTIC_PASSWORD_FILE',
  'BORG_PASSPHRASE',
  'BORG_PASSPHRASE_FD',
  'RCLONE_CONFIG_PASS',
];

/** Returns shell code that sets `$password`, and exits if it gets no password. */
const ask = (tool: string): string =>
  `set -e; password=$("$HOLDFAST_PASSWORD_COMMAND" ${tool}); : "\${password:?}"`;

/** Returns the text of a wrapper script. @param program the path of the real program */
type Script = (program: string) => string;

/** The wrapper scripts, by program name. */
export const WRAPPERS: Readonly<Record<string, Script>> = {
  /** kopia reads a password only from its own environment. */
  kopia: (program) => `${ask('kopia')}\nKOPIA_PASSWORD=$password exec ${quoted(program)} "$@"`,
  /**
   * Defines an rclone remote "holdfast:" of type "crypt". Otherwise its password would have to be in a file.
   */
  rclone: (program) => `${ask('rclone')}
password=$(printf %s "$password" | ${quoted(program)} obscure -)
RCLONE_CONFIG_HOLDFAST_TYPE=crypt RCLONE_CONFIG_HOLDFAST_PASSWORD=$password exec ${quoted(program)} "$@"`,
  /** duplicity starts GnuPG many times. Each time, GnuPG reads the password from a file descriptor. */
  duplicity: (program) =>
    `exec ${quoted(program)} "$@" --use-agent --gpg-binary "\${0%/*}/gpg-for-duplicity"`,
};

/** Wrappers for the programs that the backup programs start. */
export const HELPERS: Readonly<Record<string, string>> = {
  'gpg-for-duplicity': `${ask('duplicity')}\nexec gpg --batch --pinentry-mode loopback --passphrase-fd 9 "$@" 9<<END\n$password\nEND`,
};
