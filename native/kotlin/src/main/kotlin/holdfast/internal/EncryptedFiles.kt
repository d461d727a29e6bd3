package holdfast.internal

import holdfast.BackupKeyStore
import kotlinx.coroutines.withContext
import java.io.File
import java.io.IOException
import java.nio.file.Files
import java.nio.file.NoSuchFileException
import java.security.Key
import javax.crypto.Cipher
import javax.crypto.spec.GCMParameterSpec

/** AES keys that cannot be exported, by their aliases. */
internal interface WrappingKeys {
    /** Android also gives null while its Keystore fails, so that does not prove that the key is gone. */
    fun find(alias: String): Key?

    fun generate(alias: String): Key
}

/**
 * Keeps each item in a file: the id of its wrapping key, a nonce, and the text in AES-GCM.
 *
 * It never replaces or deletes a wrapping key. If a file does not open, a write takes a new key under a new alias. So a
 * passing failure of the Keystore destroys nothing, and a key that is gone for good blocks no write.
 */
internal class EncryptedFiles(private val folder: File, private val keys: WrappingKeys) : BackupKeyStore {
    override suspend fun getItem(name: String): String? = inTurn { read(name)?.let { decrypt(name, it) } }

    override suspend fun setItem(name: String, text: String): Unit = inTurn {
        val old = read(name)
        val keptId = old?.takeIf { runCatching { decrypt(name, it) }.isSuccess }?.copyOf(ID_BYTES)
        val id = keptId ?: Primitives.random(ID_BYTES).also { keys.generate(aliasOf(it)) }
        val bytes = encrypt(name, id, text)
        // Some Keystores encrypt what they cannot decrypt.
        if (decrypt(name, bytes) != text) throw IOException("the Keystore does not decrypt what it has encrypted")
        replace(fileOf(name), bytes)
    }

    private suspend fun <T> inTurn(work: () -> T): T = withContext(ioThreads) { synchronized(lock, work) }

    private fun fileOf(name: String): File {
        require(NAME.matches(name)) { "a name may have only letters, digits, dots, dashes and underscores" }
        return File(folder, "$name.item")
    }

    private fun read(name: String): ByteArray? {
        // Until Android is unlocked, its encrypted folders look missing. But then none can be made.
        Files.createDirectories(folder.toPath())
        return try {
            Files.readAllBytes(fileOf(name).toPath())
        } catch (_: NoSuchFileException) {
            null
        }
    }

    private fun replace(file: File, bytes: ByteArray) {
        val draft = "$file.new"
        Files.deleteIfExists(File(draft).toPath())
        DeviceFiles.write(draft, 0, bytes)
        DeviceFiles.sync(draft)
        DeviceFiles.rename(draft, file.path)
        DeviceFiles.sync(folder.path)
        // The folder itself may be new.
        DeviceFiles.sync(folder.absoluteFile.parent)
    }

    private fun aliasOf(id: ByteArray) = "holdfast.${id.toHexString()}"

    private fun keyOf(id: ByteArray) = keys.find(aliasOf(id)) ?: throw IOException("the Keystore lacks the item's key")

    /** The Keystore insists on choosing the nonce. */
    private fun encrypt(name: String, id: ByteArray, text: String): ByteArray = with(Cipher.getInstance(AES_GCM)) {
        init(Cipher.ENCRYPT_MODE, keyOf(id))
        updateAAD(name.encodeToByteArray())
        id + iv + doFinal(text.encodeToByteArray())
    }

    private fun decrypt(name: String, bytes: ByteArray): String = with(Cipher.getInstance(AES_GCM)) {
        if (bytes.size < HEAD_BYTES + TAG_BYTES) throw IOException("the item's file is damaged")
        val nonce = bytes.copyOfRange(ID_BYTES, HEAD_BYTES)
        init(Cipher.DECRYPT_MODE, keyOf(bytes.copyOf(ID_BYTES)), GCMParameterSpec(8 * TAG_BYTES, nonce))
        updateAAD(name.encodeToByteArray())
        doFinal(bytes, HEAD_BYTES, bytes.size - HEAD_BYTES).decodeToString()
    }

    private companion object {
        const val AES_GCM = "AES/GCM/NoPadding"
        const val ID_BYTES = 16
        const val HEAD_BYTES = ID_BYTES + 12
        const val TAG_BYTES = 16
        val NAME = Regex("[A-Za-z0-9._-]+")

        /** An app may make several stores for one folder. */
        val lock = Any()
    }
}
