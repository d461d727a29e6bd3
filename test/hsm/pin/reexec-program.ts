/**
 * A program that restarts in place once, and then says which PIN it has and what another process reads from
 * its input.
 */
import { execFileSync } from 'node:child_process';
import { inheritedPin, keepPin, restartInPlace } from '../../../src/hsm/pin/reexec.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';

const pin = inheritedPin('node');
if (pin === undefined) {
  keepPin('node', new Secret('847261'), true);
  restartInPlace();
}
const seen = execFileSync('cat', [`/proc/${process.pid}/fd/0`, '/dev/stdin'], {
  stdio: ['inherit', 'pipe', 'inherit'],
  timeout: 20_000,
});
process.stdout.write(JSON.stringify({ pin: pin?.reveal(), seen: seen.toString() }));
