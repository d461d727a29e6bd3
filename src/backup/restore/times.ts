/**
 * Sets modification times to the nanosecond. Node takes a time as a double, which is off by up to a quarter
 * of a microsecond today. So Perl corrects those with utimensat(2), if it is installed.
 */
import { spawnSync } from 'node:child_process';
import { lstatSync, lutimesSync } from 'node:fs';
import { fsPath } from '../files/disk.ts';
import { encodeName } from '../format/tar/names.ts';

/** The number of the system call in Linux. */
const UTIMENSAT: Readonly<Record<string, number>> = { x64: 280, arm64: 88, riscv64: 88 };
/** -100 is AT_FDCWD, and 256 is AT_SYMLINK_NOFOLLOW. */
const SCRIPT = `$/ = "\\0"; while (<STDIN>) {
  chomp; my ($s, $ns, $path) = split / /, $_, 3;
  my $times = pack "q4", $s, $ns, $s, $ns; syscall 0 + $ARGV[0], -100, $path, $times, 256 }`;
const BATCH_SIZE = 5000;
const SECOND_NS = 1_000_000_000n;
/** FAT rounds times to two seconds. */
const ROUNDING_NS = 2n * SECOND_NS;

export class Times {
  #inexact: string[] = [];

  /**
   * Sets the modification time of a file.
   * @returns false if the time is outside the range of the file system
   */
  set(path: string, timeNs: bigint): boolean {
    const ns = ((timeNs % SECOND_NS) + SECOND_NS) % SECOND_NS;
    const seconds = (timeNs - ns) / SECOND_NS;
    // The middle of the microsecond, so that rounding stays within it. A string, because node:fs treats a
    // negative number as the current time.
    const near = String(Number(seconds) + (ns === 0n ? 0 : (Number(ns / 1000n) + 0.5) / 1e6));
    lutimesSync(fsPath(path), near, near);
    const error = lstatSync(fsPath(path), { bigint: true }).mtimeNs - timeNs;
    if (error !== 0n && this.#inexact.push(`${seconds} ${ns} ${path}\0`) === BATCH_SIZE) this.flush();
    return -ROUNDING_NS <= error && error <= ROUNDING_NS;
  }

  /** Call it before permissions close a folder. */
  flush(): void {
    const call = process.platform === 'linux' ? UTIMENSAT[process.arch] : undefined;
    const input = Buffer.concat(this.#inexact.splice(0).map(encodeName));
    if (call === undefined || input.length === 0) return;
    spawnSync('perl', ['-C0', '-e', SCRIPT, String(call)], { input, stdio: ['pipe', 'ignore', 'ignore'] });
  }
}
