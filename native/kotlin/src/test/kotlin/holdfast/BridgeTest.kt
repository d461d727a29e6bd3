package holdfast

import holdfast.internal.Bridge
import holdfast.internal.Callback
import holdfast.internal.Remote
import holdfast.internal.asBoolean
import holdfast.internal.asLong
import holdfast.internal.asString
import holdfast.internal.readResource
import kotlinx.coroutines.CancellationException
import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.async
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.launch
import kotlinx.coroutines.withContext
import java.io.IOException
import java.util.concurrent.CountDownLatch
import java.util.concurrent.TimeUnit
import kotlin.test.Test
import kotlin.test.assertEquals
import kotlin.test.assertFailsWith
import kotlin.test.assertFalse
import kotlin.test.assertNotSame
import kotlin.test.assertSame
import kotlin.test.assertTrue

class BridgeTest {
    @Test
    fun `leaves the caller's thread free while the real script loads`() = suspending {
        val loader = CompletableDeferred<Thread>()
        val callerWentOn = CountDownLatch(1)
        val bridge = Bridge {
            loader.complete(Thread.currentThread())
            check(callerWentOn.await(1, TimeUnit.MINUTES))
            readResource("embedded.js")
        }
        val answer = async { Remote(bridge).call("close") { "$it" } }
        assertNotSame(Thread.currentThread(), loader.await())
        callerWentOn.countDown()
        assertEquals("null", answer.await())
    }

    @Test
    fun `runs no code of the app on the engine's thread`() = suspending {
        val root = Remote(bridgeTo("run: async ({ f }) => (await ask('callback', f, null)).result"))
        withContext(Dispatchers.Unconfined) {
            val inCallback = root.call("run", "f" to Callback.of { Thread.currentThread().name }) { it.asString() }
            assertFalse("holdfast-engine" in inCallback + Thread.currentThread().name)
        }
    }

    @Test
    fun `a cancelled call waits for the script, but not for a blocked callback`() = suspending {
        val bridge = bridgeTo(
            """
            async run({ f }) {
              ask('callback', f, null);
              await aborted.promise;
              ask('abort', 0);
              await ask('abort', 999);
              await ask('sleep', 200);
              this.ended = true;
            },
            hasEnded() { return this.ended; }
            """,
        )
        val began = CompletableDeferred<Unit>()
        val unblock = CountDownLatch(1)
        val blocking = Callback.of {
            began.complete(Unit)
            unblock.await()
        }
        val call = launch { Remote(bridge).call("run", "f" to blocking) {} }
        began.await()
        call.cancelAndJoin()
        assertTrue(Remote(bridge).call("hasEnded") { it.asBoolean() })
        assertTrue(bridge.callbacks.isEmpty())
        unblock.countDown()
    }

    @Test
    fun `closes an object that a cancelled call has made`() = suspending {
        val bridge = bridgeTo(
            """
            open: new Set(),
            make({ f }, { handle }) { this.open.add(handle); ask('callback', f, null); return aborted.promise; },
            close(_, { target }) { this.open.delete(target); },
            count() { return this.open.size; }
            """,
        )
        val began = CompletableDeferred<Unit>()
        val call = launch { Remote(bridge).create("make", "f" to Callback.of { began.complete(Unit) }) { _, _ -> } }
        began.await()
        call.cancelAndJoin()
        assertEquals(0, Remote(bridge).call("count") { it.asLong() })
        assertTrue(bridge.callbacks.isEmpty() && bridge.httpClients.isEmpty())
    }

    @Test
    fun `keeps the callbacks of backups until their account is closed`() = suspending {
        val bridge = bridgeTo("make() {}")
        val account = Remote(bridge).create("make", "login" to Callback.of {}) { made, _ -> made }
        account.create("make", "headers" to Callback.of {}) { _, _ -> }
        assertEquals(2, bridge.callbacks.size)
        repeat(2) { account.close() }
        assertTrue(bridge.callbacks.isEmpty() && bridge.httpClients.isEmpty())
    }

    private val failingAfterCallback = Remote(
        bridgeTo(
            """
            async run({ f, code }) {
              const { error } = await ask('callback', f, null);
              throw { ...error, data: { code, callback: f, isRetryable: true, evidence: { a: 1, b: '2', c: true } } };
            }
            """,
        ),
    )

    @Test
    fun `throws what a callback threw, even a cancellation of its own`() = suspending {
        for (thrown in listOf(IOException(), CancellationException("timed out"), NotImplementedError())) {
            val outcome = runCatching { failingAfterCallback.call("run", "f" to Callback.of { throw thrown }) {} }
            assertSame(thrown, outcome.exceptionOrNull())
        }
    }

    @Test
    fun `an error keeps its code, its evidence and its cause`() = suspending {
        val thrown = IOException("secret")
        for ((code, expected) in listOf("no-quorum" to ErrorCode.NO_QUORUM, "later" to ErrorCode.UNRECOGNISED)) {
            val error = assertFailsWith<HoldfastException> {
                failingAfterCallback.call("run", "f" to Callback.of { throw thrown }, "code" to code) {}
            }
            assertEquals(expected, error.code)
            assertEquals("NetworkError", error.message)
            assertEquals(mapOf("a" to 1L, "b" to "2", "c" to true), error.evidence)
            assertSame(thrown, error.cause)
            assertTrue(error.isRetryable)
        }
    }

    @Test
    fun `a fault of the bridge fails the call, quotes nothing, and lets later calls work`() = suspending {
        val bridge = bridgeTo(
            """
            throws() { throw new Error('secret'); },
            garbles() { holdfastHost.send('{"secret'); return new Promise(() => {}); },
            mistypes: () => 'secret',
            recurses() { return 1 + this.recurses(); },
            works: () => 7
            """,
        )
        for (method in listOf("throws", "garbles", "mistypes", "recurses")) {
            val error = assertFailsWith<HoldfastException> { Remote(bridge).call(method) { it.asLong() } }
            assertFalse("secret" in error.stackTraceToString())
            assertEquals(7, Remote(bridge).call("works") { it.asLong() })
        }
    }

    @Test
    fun `a script that does not load fails each call`() = suspending {
        val root = Remote(bridgeTo("}"))
        repeat(2) { assertFailsWith<HoldfastException> { root.create("make") { _, _ -> } } }
    }
}
