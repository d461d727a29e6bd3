package bench

import com.sun.management.OperatingSystemMXBean
import java.lang.management.ManagementFactory

/** The CPU time of this process, without the threads of Argon2id. */
object CpuTime {
    /** Keeps threads that have ended. */
    private val nsByHasher = mutableMapOf<Thread, Long>()

    fun nowMs(): Long {
        for (thread in Thread.getAllStackTraces().keys.filter { it.name == "holdfast-argon2id" }) {
            nsByHasher.merge(thread, ManagementFactory.getThreadMXBean().getThreadCpuTime(thread.id), Math::max)
        }
        val processNs = (ManagementFactory.getOperatingSystemMXBean() as OperatingSystemMXBean).processCpuTime
        return (processNs - nsByHasher.values.sum()) / 1_000_000
    }
}
