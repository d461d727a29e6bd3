package holdfast

import holdfast.internal.Argon2id
import holdfast.internal.Compression
import holdfast.internal.HostException
import holdfast.internal.P256
import holdfast.internal.Primitives
import java.security.KeyPairGenerator
import java.security.Signature
import kotlin.test.Test
import kotlin.test.assertContentEquals
import kotlin.test.assertFails
import kotlin.test.assertFailsWith
import kotlin.test.assertFalse
import kotlin.test.assertTrue

/** The script checks known answers before it uses a primitive. These are the limits and the refusals. */
class PrimitivesTest {
    private val samples = listOf(ByteArray(0), ByteArray(1 shl 20), Primitives.random(70_001))

    private fun ByteArray.spoiled() = copyOf().also { it[lastIndex]++ }

    @Test
    fun `decrypts only what is intact`() {
        for (data in samples) {
            val (key, nonce) = listOf(32, 12).map(Primitives::random)
            val sealed = Primitives.encrypt(key, nonce, data)
            assertContentEquals(data, Primitives.decrypt(key, nonce, sealed))
            for (bad in listOf(sealed.spoiled(), sealed.copyOf(3))) assertFails { Primitives.decrypt(key, nonce, bad) }
        }
    }

    @Test
    fun `inflates only whole streams, and up to the limit`() {
        for (data in samples) {
            val deflated = Compression.deflate(data)
            assertFails { Compression.inflate(deflated, data.size - 1) }
            assertFails { Compression.inflate(deflated.copyOf(deflated.size / 2), data.size) }
            assertContentEquals(data, Compression.inflate(deflated, data.size))
        }
    }

    @Test
    fun `agrees on a secret only with points on the curve`() {
        val (own, other) = List(2) { Primitives.random(32) }
        val point = P256.publicKey(other)
        assertContentEquals(P256.ecdh(own, point), P256.ecdh(other, P256.publicKey(own)))
        for (bad in listOf(point.spoiled(), ByteArray(1))) assertFails { P256.ecdh(own, bad) }
    }

    @Test
    fun `verifies a signature of the JDK, and no changed one`() {
        val pair = KeyPairGenerator.getInstance("EC").apply { initialize(256) }.generateKeyPair()
        val point = pair.public.encoded.takeLast(65).toByteArray()
        val signature = Signature.getInstance("SHA256withECDSAinP1363Format").apply { initSign(pair.private) }.sign()
        // Bouncy Castle changes its algorithm for a key that it meets often.
        repeat(40) { assertTrue(P256.verify(point, ByteArray(0), signature)) }
        for (other in listOf(point.spoiled(), P256.publicKey(Primitives.random(32)))) {
            assertFalse(P256.verify(other, ByteArray(0), signature))
        }
        for (bad in listOf(signature.spoiled(), signature + 0, ByteArray(64), ByteArray(64) { -1 })) {
            assertFalse(P256.verify(point, ByteArray(0), bad))
        }
    }

    @Test
    fun `refuses an Argon2id that would fill the heap`() = suspending {
        val request = jsonOf("memoryKiB" to Runtime.getRuntime().maxMemory() / 1024, "passes" to 1, "parallelism" to 4)
        assertFailsWith<HostException> { Argon2id.hash(request) }
    }
}
