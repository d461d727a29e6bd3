/** What deploy/install-check.sh reports. Shell functions stand in for systemd and Docker, which test/docs runs. */
import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { DEPLOY } from './small-releases.ts';

function run(commands: string): { status: number | null; output: string } {
  const script = `. ${DEPLOY}/install-check.sh\n${commands}`;
  const { status, stdout, stderr } = spawnSync('sh', ['-euc', script], { encoding: 'utf8' });
  return { status, output: stdout + stderr };
}

test.for([
  ['enabled', true, ''],
  ['disabled', true, 'timer is not enabled\n'],
  ['enabled-runtime', true, 'timer is not enabled\n'],
  ['enabled', false, 'timer is not running\n'],
] as const)('a unit that is %s, and active: %s', ([state, isActive, output]) => {
  const systemctl = `systemctl() { if [ $1 = is-enabled ]; then echo ${state}; else ${isActive}; fi; }`;
  expect(run(`${systemctl}; check_units timer`)).toEqual({ status: 0, output });
});

test.for([
  ['dead', 1],
  ['failed', 0],
  ['auto-restart', 0],
] as const)('a daily service in the state %s', ([state, status]) => {
  const systemctl = `systemctl() { if [ $1 = show ]; then echo ${state}; else [ ${state} = failed ]; fi; }`;
  expect(run(`${systemctl}; has_failed job`).status).toBe(status);
});

test.for([
  [true, 'new', ''],
  [true, 'old', 'the container job runs an earlier image\n'],
  [false, 'new', 'the container job is not running\n'],
] as const)('a container that runs: %s, with the %s image', ([isRunning, image, output]) => {
  const docker = `docker() {
    case "$*" in
      compose*) echo job ;;
      *Running*) echo ${isRunning} ;;
      *'{{.Image}}'*) echo ${image} ;;
      *) echo new ;;
    esac
  }`;
  expect(run(`${docker}; check_containers`)).toEqual({ status: 0, output });
});

test('the check of containers fails if Compose cannot list them', () => {
  const docker = 'docker() { echo "job.env not found" >&2; return 1; }';
  expect(run(`${docker}; check_containers`)).toEqual({ status: 1, output: 'job.env not found\n' });
});
