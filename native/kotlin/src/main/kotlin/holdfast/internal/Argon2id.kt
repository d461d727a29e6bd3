package holdfast.internal

import kotlinx.coroutines.withContext
import kotlinx.serialization.json.JsonElement
import org.bouncycastle.crypto.generators.Argon2BytesGenerator
import org.bouncycastle.crypto.params.Argon2Parameters

internal object Argon2id {
    private const val HASH_BYTES = 32

    /** One hash at a time, because each takes its memory from the Java heap, which is small on a phone. */
    private val thread = singleThread("holdfast-argon2id")

    /** Answers the script's request `argon2id`. */
    suspend fun hash(request: JsonElement): ByteArray = withContext(thread) {
        val memoryKiB = request["memoryKiB"].asLong()
        requireHeap(memoryKiB)
        val parameters = Argon2Parameters.Builder(Argon2Parameters.ARGON2_id)
            .withVersion(Argon2Parameters.ARGON2_VERSION_13)
            .withSalt(request["salt"].asByteArray())
            .withMemoryAsKB(memoryKiB.toInt())
            .withIterations(request["passes"].asLong().toInt())
            .withParallelism(request["parallelism"].asLong().toInt())
            .build()
        val generator = Argon2BytesGenerator().apply { init(parameters) }
        ByteArray(HASH_BYTES).also { generator.generateBytes(request["password"].asByteArray(), it) }
    }

    /** The memory comes in small blocks, so a full heap could throw on any thread of the app, and crash it. */
    private fun requireHeap(memoryKiB: Long) {
        val runtime = Runtime.getRuntime()
        val neededKiB = memoryKiB + memoryKiB / 8
        fun fits() = (runtime.maxMemory() - runtime.totalMemory() + runtime.freeMemory()) / 1024 >= neededKiB
        if (!fits()) runtime.gc()
        if (!fits()) throw HostException("Argon2id needs ${neededKiB / 1024} MiB of free Java heap")
    }
}
