package bench

import com.sun.management.OperatingSystemMXBean
import java.lang.management.ManagementFactory

/**
 * CPU time without the threads of Argon2id.
 *
 * @property threadsMs Also leaves out the JVM's compilers, which are still busy after a few rounds, and its collector.
 */
class CpuTime(val processMs: Long, val threadsMs: Long) {
    operator fun minus(earlier: CpuTime) = CpuTime(processMs - earlier.processMs, threadsMs - earlier.threadsMs)

    companion object {
        /** Keeps threads that have ended. */
        private val nsByThread = mutableMapOf<Thread, Long>()

        fun now(): CpuTime {
            for (thread in Thread.getAllStackTraces().keys) {
                nsByThread.merge(thread, ManagementFactory.getThreadMXBean().getThreadCpuTime(thread.id), Math::max)
            }
            val hasherNs = nsByThread.filterKeys { it.name == "holdfast-argon2id" }.values.sum()
            val processNs = (ManagementFactory.getOperatingSystemMXBean() as OperatingSystemMXBean).processCpuTime
            return CpuTime((processNs - hasherNs) / 1_000_000, (nsByThread.values.sum() - hasherNs) / 1_000_000)
        }
    }
}
