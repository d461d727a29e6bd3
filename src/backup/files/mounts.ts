/** Lists the mounted file systems. */
import { readFileSync } from 'node:fs';
import { unescapeOctal } from './attributes.ts';
import { isWithin } from './walk.ts';

/** Returns Linux's mount points, except those that come and go on demand (autofs). */
export function mountPoints(): ReadonlySet<string> {
  try {
    const mounts = readFileSync('/proc/self/mounts', 'latin1')
      .split('\n')
      .map((line) => line.split(' '))
      .map(([, point = '', type]) => ({ point: unescapeOctal(point), type }));
    const automatic = mounts.filter(({ type }) => type === 'autofs');
    const points = mounts.map(({ point }) => point);
    return new Set(points.filter((other) => !automatic.some(({ point }) => isWithin(other, point))));
  } catch {
    return new Set();
  }
}
