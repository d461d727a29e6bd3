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
            val passes = request["passes"].asLong().toInt()
            val lanes = request["parallelism"].asLong().toInt()
            Argon2Memory(Math.toIntExact(memoryKiB), passes, lanes).use { memory ->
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
}
