package holdfast

import holdfast.internal.Engine
import holdfast.internal.Message
import holdfast.internal.Primitives
import holdfast.internal.Remote
import holdfast.internal.asString
import kotlinx.coroutines.channels.Channel
import org.junit.Assume.assumeTrue
import org.junit.Rule
import org.junit.rules.TemporaryFolder
import java.io.File
import java.util.concurrent.CountDownLatch
import kotlin.test.Test
import kotlin.test.assertEquals
import kotlin.test.assertTrue

/** What quickjs-kt gets wrong without prelude.js. */
class EngineTest {
    @get:Rule
    val folder = TemporaryFolder()

    private val root = Remote(bridgeTo("run: async ({ code, path }) => String(await eval(code))"))

    private suspend fun evaluate(code: String, path: File? = null) =
        root.call("run", "code" to "const { files, primitives } = holdfastHost; $code", "path" to path) {
            it.asString()
        }

    @Test
    fun `passes views and empty arrays`() = suspending {
        for (length in 0..2) {
            val digest = evaluate("primitives.sha256(Uint8Array.of(1, 255, 255, 1).subarray(1, 1 + $length)).toHex()")
            assertEquals(Primitives.sha256(ByteArray(length) { -1 }).toHexString(), digest)
        }
    }

    @Test
    fun `passes any name of a file, also in an error`() = suspending {
        val file = File(folder.root, "Zoë+100% 🙂")
        val missing = "try { files.stat(path, true) } catch ({ message }) { message === 'ENOENT: ' + path }"
        assertEquals("true", evaluate(missing, file))
        evaluate("files.write(path, 0, new Uint8Array())", file)
        assertTrue(file.exists())
        assertEquals("true", evaluate("JSON.parse(files.list(path))[0] === '${file.name}'", folder.root))
    }

    @Test
    fun `a rejected promise without a handler fails no call`() = suspending {
        val bridge = bridgeTo("run() { Promise.reject(new Error()); return ask('sleep', 10); }")
        Remote(bridge).call("run") {}
    }

    @Test
    fun `gives overlapping calls their own bytes`() = suspending {
        val bytes = Primitives.random(70_000)
        val file = folder.newFile().apply { writeBytes(bytes) }
        val lengths = listOf(70_000, 1, 5000, 0, 30_000)
        val reads = "Promise.all($lengths.map(async (length) => (await files.read(path, 0, length)).toHex()))"
        assertEquals(lengths.map { bytes.copyOf(it).toHexString() }, evaluate(reads, file).split(","))
    }

    @Test
    fun `does not leak the bytes that the script gets`() = suspending {
        val status = File("/proc/self/status")
        assumeTrue(status.exists())
        fun residentMiB() = status.readLines().single { "VmRSS" in it }.filter(Char::isDigit).toLong() / 1024
        val file = folder.newFile().apply { writeBytes(ByteArray(1 shl 20)) }
        val before = residentMiB()
        repeat(200) { assertEquals("1048576", evaluate("files.read(path, 0, 1 << 20).then((it) => it.length)", file)) }
        assertTrue(residentMiB() - before < 150)
    }

    @Test
    fun `gives many random bytes at once`() = suspending {
        assertEquals("65536", evaluate("holdfastHost.random(65536).length"))
    }

    @Test
    fun `fulfils promised bytes before the next message`() = suspending {
        val script = """
            const { send, files } = holdfastHost;
            const read = (path) => files.read(path, 0, 5000).then(() => send('bytes'));
            globalThis.Holdfast = { receive: (text) => (text === 'next' ? send(text) : read(text)) };
        """
        val posted = CountDownLatch(1)
        val sent = Channel<String>(Channel.UNLIMITED)
        val engine = Engine({ script.also { posted.await() } }, { sent.trySend(it.text) }, sent::close)
        engine.post(Message(folder.newFile().apply { writeBytes(ByteArray(5000)) }.path))
        engine.post(Message("next"))
        posted.countDown()
        assertEquals(listOf("bytes", "next"), List(2) { sent.receive() })
    }
}
