/**
 * Options and environment of Node for programs that run for months: a bit slower to start, and half as large
 * under load. The launcher and `holdfast dev` start nodes with them. docs/understand/performance.md has the figures.
 */
export const LOW_MEMORY_FLAGS: readonly string[] = [
  // Each thread would unpack the whole snapshot of Node's own code, and a node uses only part of it.
  '--no-node-snapshot',
  // Threads that help the collector and the compiler. By default there are four, whatever the machine has.
  '--v8-pool-size=1',
  // Each thread would map its own 2 MiB of V8's built-in functions, to reach them by shorter jumps.
  '--no-short-builtin-calls',
  // The size of each thread's young generation, in MiB. By default it fills 16 MiB before a collection.
  '--max-semi-space-size=4',
  // Collect old objects when the heap has grown by half. By default it may grow to four times the live data.
  '--heap-growing-percent=50',
];

/**
 * Makes glibc give back what a thread freed at the top of its heap, once that is 1 MiB. By default this limit
 * grows with use, up to 64 MiB, and then the compiler's thread keeps the memory that it used at startup.
 */
export const LOW_MEMORY_ENVIRONMENT = { MALLOC_TRIM_THRESHOLD_: `${1024 * 1024}` } as const;
