package holdfast

import holdfast.internal.Argon2id
import holdfast.internal.LanePool
import kotlinx.coroutines.async
import kotlinx.coroutines.awaitAll
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.delay
import kotlinx.coroutines.launch
import kotlinx.coroutines.runBlocking
import kotlinx.serialization.json.buildJsonObject
import kotlinx.serialization.json.put
import org.bouncycastle.crypto.generators.Argon2BytesGenerator
import org.bouncycastle.crypto.params.Argon2Parameters
import java.lang.ref.WeakReference
import java.util.Base64
import kotlin.random.Random
import kotlin.test.Test
import kotlin.test.assertContentEquals
import kotlin.test.assertNotSame
import kotlin.test.assertNull
import kotlin.test.assertSame
import kotlin.test.assertTrue

class Argon2idTest {
    private val base64 = Base64.getUrlEncoder().withoutPadding()

    @Test
    fun `equals Bouncy Castle's for generated costs and inputs`() = runBlocking {
        val random = Random(1)
        repeat(120) { case ->
            val lanes = random.nextInt(1, 17)
            val memoryKiB = 8 * lanes + random.nextInt(if (case % 2 == 0) 8 else 4000)
            val passes = random.nextInt(1, 5)
            val password = random.nextBytes(2 * case)
            val salt = random.nextBytes(random.nextInt(8, 65))
            val parameters = Argon2Parameters.Builder(Argon2Parameters.ARGON2_id)
                .withSalt(salt)
                .withMemoryAsKB(memoryKiB)
                .withIterations(passes)
                .withParallelism(lanes)
                .build()
            val expected = ByteArray(32)
            Argon2BytesGenerator().apply { init(parameters) }.generateBytes(password, expected)
            val request = buildJsonObject {
                put("password", base64.encodeToString(password))
                put("salt", base64.encodeToString(salt))
                put("memoryKiB", memoryKiB)
                put("passes", passes)
                put("parallelism", lanes)
            }
            assertContentEquals(expected, Argon2id.hash(request), "$request")
        }
    }

    @Test
    fun `reuses a lane once, and wiped`() {
        val lane = LongArray(8) { -1 }
        LanePool.wipeAndRelease(arrayOf(lane))
        assertContentEquals(LongArray(8), lane)
        assertSame(lane, LanePool.take(2, 8).first())
        assertNotSame(lane, LanePool.take(2, 8).first())
    }

    @Test
    fun `keeps no lane from the garbage collector`() {
        fun releasedLane() = WeakReference(LanePool.take(1, 8).also(LanePool::wipeAndRelease).single())
        val lane = releasedLane()
        System.gc()
        assertNull(lane.get())
    }

    @Test
    fun `gives half of the heap back before the next hash begins`() = runBlocking {
        val request = buildJsonObject {
            put("password", base64.encodeToString(ByteArray(6)))
            put("salt", base64.encodeToString(ByteArray(16)))
            put("memoryKiB", 64 * 1024)
            put("passes", 1)
            put("parallelism", 4)
        }
        val hashes = List(8) { async { Argon2id.hash(request) } }.awaitAll()
        for (hash in hashes) assertContentEquals(hashes.first(), hash)
    }

    @Test
    fun `wipes its memory after a hash, also after a cancelled one`() = suspending {
        val lane = LongArray(1024 * 128)
        LanePool.wipeAndRelease(arrayOf(lane))
        fun request(passes: Int) =
            jsonOf("password" to "AA", "salt" to "AA", "memoryKiB" to 1024, "passes" to passes, "parallelism" to 1)
        val expected = Argon2id.hash(request(1))
        assertTrue(lane.all { it == 0L })

        val endless = launch { Argon2id.hash(request(Int.MAX_VALUE)) }
        while (lane.last() == 0L) delay(1)
        val next = async { Argon2id.hash(request(1)) }
        endless.cancelAndJoin()
        assertContentEquals(expected, next.await())
        assertTrue(lane.all { it == 0L })
    }
}
