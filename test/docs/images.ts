/**
 * Images of releases, built by their Dockerfiles and signed with a key that nobody keeps.
 * @needs releases
 */
import { execFileSync } from 'node:child_process';
import { existsSync, globSync, mkdtempSync, renameSync } from 'node:fs';
import { basename, join } from 'node:path';
import { ROOT } from './pages.ts';
import { BASE, PodmanHost } from './podman.ts';

export const imageName = (release: string): string => `localhost/holdfast:${basename(release, '.tar')}`;

/** Builds an earlier release with its own scripts, and keeps the archive in its checkout. */
export function earlierRelease(commit: string): { readonly checkout: string; readonly archive: string } {
  const checkout = String(execFileSync(join(ROOT, 'scripts/checkout-release'), [commit])).trim();
  if (!existsSync(join(checkout, 'dist'))) {
    const out = mkdtempSync(join(checkout, 'dist-'));
    execFileSync(process.execPath, ['scripts/release/main.ts', '--commit', commit, '--out', out], {
      cwd: checkout,
      env: { ...process.env, GIT_DIR: join(ROOT, '.git') },
    });
    renameSync(out, join(checkout, 'dist'));
  }
  return { checkout, archive: globSync(join(checkout, 'dist/*.tar'))[0]! };
}

/**
 * Keeps the image beside the release, for other test files.
 * @returns an archive with `imageName(release)`, and with the image `pause` that Kubernetes needs for every pod
 */
export async function imageOf(release: string, checkout = ROOT): Promise<string> {
  const archive = `${release}.image`;
  if (existsSync(archive)) return archive;
  const host = new PodmanHost();
  try {
    await host.start();
    const shell = host.terminal(mkdtempSync(join(host.folder, 'context-')));
    const name = imageName(release);
    for (const line of [
      `cp -r ${checkout}/{Dockerfile,.dockerignore,.npmrc,LICENSE,*.json,bin,deploy,docs,scripts,softhsm,src} .`,
      `install -D ${release} dist/release.tar && node ${ROOT}/scripts/release/sign-trial.ts dist/release.tar >dist/release-keys`,
      `docker build --format docker --layers=false --build-arg={BASE=${BASE},RELEASE=dist/release.tar,KEYS=dist/release-keys} -t ${name} .`,
      `printf 'FROM ${BASE}\\nCMD ["sleep", "infinity"]' | docker build --format docker -t pause -`,
      `docker save --multi-image-archive -o ${archive}.${process.pid} ${name} pause`,
    ])
      await shell.type(line);
    renameSync(`${archive}.${process.pid}`, archive);
    return archive;
  } finally {
    await host.end();
  }
}
