package holdfast.internal

import java.security.MessageDigest
import java.security.SecureRandom
import javax.crypto.Cipher
import javax.crypto.Mac
import javax.crypto.spec.GCMParameterSpec
import javax.crypto.spec.SecretKeySpec

/** Symmetric cryptography, from the system's providers. */
internal object Primitives {
    private const val TAG_BITS = 128
    private val generator = SecureRandom()

    fun random(length: Int): ByteArray = ByteArray(length).also(generator::nextBytes)

    fun sha256(data: ByteArray): ByteArray = MessageDigest.getInstance("SHA-256").digest(data)

    fun hmac(key: ByteArray, data: ByteArray): ByteArray = Mac.getInstance("HmacSHA256").run {
        // Java refuses an empty key. HMAC pads keys with zeros, so one zero is the same key.
        init(SecretKeySpec(if (key.isEmpty()) ByteArray(1) else key, algorithm))
        doFinal(data)
    }

    fun encrypt(key: ByteArray, nonce: ByteArray, data: ByteArray): ByteArray =
        aesGcm(Cipher.ENCRYPT_MODE, key, nonce).doFinal(data)

    fun decrypt(key: ByteArray, nonce: ByteArray, data: ByteArray): ByteArray =
        aesGcm(Cipher.DECRYPT_MODE, key, nonce).doFinal(data)

    /** A reused cipher would refuse the script's test vector the second time, as a repeated nonce. */
    private fun aesGcm(mode: Int, key: ByteArray, nonce: ByteArray) = Cipher.getInstance("AES/GCM/NoPadding").apply {
        init(mode, SecretKeySpec(key, "AES"), GCMParameterSpec(TAG_BITS, nonce))
    }
}
