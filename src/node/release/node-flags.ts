/**
 * Options and environment of Node for programs that run for months, to keep them small. The launcher and
 * `holdfast dev` start nodes with them.
 *
 * Most other flags of V8 void Node's own code cache, and each thread then compiles Node's modules at its start.
 */
export const LOW_MEMORY_FLAGS: readonly string[] = [
  // Threads that help the collector and the compiler. By default there are four, whatever the machine has.
  '--v8-pool-size=1',
  // The size of each thread's young generation, in MiB. By default it fills 16 MiB before a collection.
  '--max-semi-space-size=4',
  // With a limit below 2 GiB, V8 lets a heap grow to twice its live data, and not to four times.
  '--max-old-space-size=2000',
];

/**
 * Makes glibc give back what a thread freed at the top of its heap, once that is 1 MiB. By default this limit
 * grows with use, up to 64 MiB, and then the compiler's thread keeps the memory that it used at startup.
 */
export const LOW_MEMORY_ENVIRONMENT = { MALLOC_TRIM_THRESHOLD_: `${1024 * 1024}` } as const;
