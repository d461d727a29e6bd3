/**
 * A scheduled job does not get the environment of the shell in which it was set up. So `holdfast schedule`
 * saves the variables that a backup reads, and `holdfast backup --environment FILE` loads them. They may be
 * credentials, so they are in a file that only the user can read, and not in the job, which `systemctl show`
 * and `ps` would print.
 */

import { homedir } from 'node:os';
import { resolve } from 'node:path';
import { readText } from '#platform/system';
import { fail } from '#protocol/base';
import * as v from '#protocol/schema';
import { isS3Address } from '../storage/open-target.ts';

type Variables = Readonly<Record<string, string>>;

const ALWAYS = /^((https?|no)_proxy|SQLITE_TMPDIR)$/i;
/** PATH finds the program of a `credential_process`. */
const FOR_S3 = /^(AWS_\w+|PATH)$/;
/** Node reads these when it starts, so they are part of the job. They name files, and hold no secret. */
const AT_START = ['NODE_EXTRA_CA_CERTS', 'SSL_CERT_FILE', 'SSL_CERT_DIR'];
const NAMES_PATH = /^(AWS_\w+_(FILE|BUNDLE)|SQLITE_TMPDIR)$/;

/**
 * Returns the variables of this process that the job needs.
 * @throws `configuration` for credentials that expire
 */
export function variablesFor(target: string): Variables {
  const isS3 = isS3Address(target);
  if (isS3 && process.env['AWS_SESSION_TOKEN'])
    fail(
      'configuration',
      'the credentials in AWS_SESSION_TOKEN expire, and the backups would then fail. Use an access key, or AWS_PROFILE',
    );
  const needed = Object.entries(process.env).filter(
    ([name, value]) => value && (ALWAYS.test(name) || (isS3 && FOR_S3.test(name))),
  );
  return Object.fromEntries(
    needed.map(([name, value = '']) => [name, NAMES_PATH.test(name) ? resolve(value) : value]),
  );
}

/** Returns the variables that the job itself must set. */
export function startVariables(): Variables {
  return Object.fromEntries(
    AT_START.flatMap((name) => (process.env[name] ? [[name, resolve(process.env[name])]] : [])),
  );
}

/** About what systemd and launchd give to a job of a user. */
export function bareEnvironment(): Variables {
  return { HOME: homedir(), PATH: '/usr/local/bin:/usr/bin:/bin' };
}

/**
 * Loads the variables that `holdfast schedule` saved into this process's environment.
 * @throws `configuration`, `path`
 */
export function loadVariables(file: string): void {
  const text = readText(file, { key: '--environment' });
  try {
    Object.assign(process.env, v.parse(v.record(v.string(), v.string()), JSON.parse(text)));
  } catch {
    // Leave out the cause, because it may quote a credential.
    fail('configuration', `${file} is not a JSON object of strings: run holdfast schedule again`);
  }
}
