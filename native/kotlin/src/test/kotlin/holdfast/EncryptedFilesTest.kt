package holdfast

import holdfast.internal.EncryptedFiles
import holdfast.internal.WrappingKeys
import org.junit.Rule
import org.junit.rules.TemporaryFolder
import java.io.File
import java.security.Key
import java.security.ProviderException
import javax.crypto.KeyGenerator
import kotlin.random.Random
import kotlin.test.Test
import kotlin.test.assertEquals
import kotlin.test.assertFails
import kotlin.test.assertFalse
import kotlin.test.assertNull
import kotlin.test.assertTrue

/** Keys of the JVM's provider. As Android's Keystore, it replaces the key of an alias, and fails in two ways. */
private class SoftwareKeys : WrappingKeys {
    val keys = mutableMapOf<String, Key>()
    var fails = { false }
    var failsSilently = false

    override fun find(alias: String): Key? = when {
        !fails() -> keys[alias]
        failsSilently -> null
        else -> throw ProviderException("Keystore operation failed")
    }

    override fun generate(alias: String): Key {
        if (fails()) throw ProviderException("Keystore operation failed")
        return KeyGenerator.getInstance("AES").apply { init(256) }.generateKey().also { keys[alias] = it }
    }
}

/** All of `AndroidKeyStore` but its two calls of the Keystore. */
class EncryptedFilesTest {
    @get:Rule
    val parent = TemporaryFolder()

    private val keys = SoftwareKeys()
    private val folder get() = File(parent.root, "keys")
    private val store get() = EncryptedFiles(folder, keys)

    @Test
    fun `keeps long texts encrypted, under one key for each name`() = suspending {
        assertNull(store.getItem("a"))
        for (text in listOf("", "hush 🙂".repeat(3000))) {
            store.setItem("a", text)
            assertEquals(text, store.getItem("a"))
        }
        assertFalse("hush" in folder.listFiles()!!.single().readText())
        assertEquals(1, keys.keys.size)
    }

    @Test
    fun `a failing Keystore never hides an item, and a failed write leaves the old one`() = suspending {
        val random = Random(1)
        val expected = mutableMapOf<String, String>()
        var failures = 0
        repeat(200) { step ->
            val name = listOf("a", "b").random(random)
            keys.fails = { random.nextInt(4) == 0 }
            keys.failsSilently = random.nextBoolean()
            runCatching { store.getItem(name) }.onSuccess { assertEquals(expected[name], it) }
            if (runCatching { store.setItem(name, "$step") }.isSuccess) expected[name] = "$step" else failures += 1
            keys.fails = { false }
            for (other in listOf("a", "b")) assertEquals(expected[other], store.getItem(other))
        }
        assertTrue(failures in 20..180)
    }

    @Test
    fun `an item whose key is gone throws, until it is overwritten`() = suspending {
        store.setItem("a", "old")
        keys.keys.clear()
        assertFails { store.getItem("a") }
        store.setItem("a", "new")
        assertEquals("new", store.getItem("a"))
    }

    @Test
    fun `a damaged file throws, until it is overwritten`() = suspending {
        store.setItem("a", "text")
        val bytes = File(folder, "a.item").readBytes()
        val flipped = bytes.indices.map { at -> bytes.copyOf().also { it[at]++ } }
        for (damaged in flipped + bytes.indices.map(bytes::copyOf)) {
            File(folder, "a.item").writeBytes(damaged)
            assertFails { store.getItem("a") }
        }
        store.setItem("a", "new")
        assertEquals("new", store.getItem("a"))
    }

    @Test
    fun `refuses the file of another name, a path as a name, and a folder that cannot be made`() = suspending {
        store.setItem("a", "text")
        File(folder, "a.item").copyTo(File(folder, "b.item"))
        assertFails { store.getItem("b") }
        assertFails { store.setItem("../a", "text") }
        assertFails { EncryptedFiles(File(folder, "a.item/keys"), keys).getItem("a") }
    }

    @Test
    fun `ignores what a killed write has left`() = suspending {
        store.setItem("a", "old")
        File(folder, "a.item.new").writeBytes(ByteArray(500))
        assertEquals("old", store.getItem("a"))
        store.setItem("a", "new")
        assertEquals("new", store.getItem("a"))
    }
}
