package holdfast.internal

import kotlinx.coroutines.asCoroutineDispatcher
import kotlinx.coroutines.coroutineScope
import kotlinx.coroutines.launch
import kotlinx.coroutines.sync.Mutex
import kotlinx.coroutines.sync.withLock
import kotlinx.coroutines.withContext
import kotlinx.serialization.json.JsonElement
import java.util.concurrent.Executors

internal object Argon2id {
    /** One hash at a time, because each takes its memory from the Java heap, which is small on a phone. */
    private val turn = Mutex()

    private val threads = Executors
        .newCachedThreadPool { Thread(it, "holdfast-argon2id").apply { isDaemon = true } }
        .asCoroutineDispatcher()
        .limitedParallelism(Runtime.getRuntime().availableProcessors())

    /** Answers the script's request `argon2id`. */
    suspend fun hash(request: JsonElement): ByteArray = turn.withLock {
        withContext(threads) {
            val memoryKiB = request["memoryKiB"].asLong()
            requireHeap(memoryKiB)
            val passes = request["passes"].asLong().toInt()
            val lanes = request["parallelism"].asLong().toInt()
            Argon2Memory(memoryKiB.toInt(), passes, lanes).use { memory ->
                memory.begin(request["password"].asByteArray(), request["salt"].asByteArray())
                for (pass in 0..<passes) {
                    for (slice in 0..<ARGON2_SLICES) {
                        coroutineScope { for (lane in 0..<lanes) launch { memory.fillSegment(pass, slice, lane) } }
                    }
                }
                memory.tag()
            }
        }
    }

    /** A full heap could throw on any thread of the app, and crash it. */
    private fun requireHeap(memoryKiB: Long) {
        val runtime = Runtime.getRuntime()
        val neededKiB = memoryKiB + memoryKiB / 8
        fun fits() = (runtime.maxMemory() - runtime.totalMemory() + runtime.freeMemory()) / 1024 >= neededKiB
        if (!fits()) runtime.gc()
        if (!fits()) throw HostException("Argon2id needs ${neededKiB / 1024} MiB of free Java heap")
    }
}
