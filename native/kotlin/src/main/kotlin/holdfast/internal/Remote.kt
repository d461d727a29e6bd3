package holdfast.internal

import holdfast.LentDatabase
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.cancel
import kotlinx.coroutines.withContext
import kotlinx.serialization.json.JsonElement
import okhttp3.OkHttpClient
import java.util.concurrent.ConcurrentLinkedQueue

private typealias Argument = Pair<String, Any?>

/** An object in the script: an account, its backups, or the root. It owns what that needs here. */
internal class Remote(
    private val bridge: Bridge,
    private val parent: Remote? = null,
    private val callbacks: Map<Long, Callback> = emptyMap(),
) {
    private val handle = nextId()
    private val children = ConcurrentLinkedQueue<Remote>()

    /** For work that ends when the object is closed. */
    val scope = CoroutineScope(ioThreads)

    suspend fun <T> call(method: String, vararg args: Argument, decode: (JsonElement) -> T): T = inBackground {
        val ofCall = callbacksIn(args)
        bridge.callbacks += ofCall
        try {
            decodeSafely(bridge.call(method, mapOf("target" to handle, "args" to args.toMap())), decode)
        } finally {
            bridge.callbacks -= ofCall.keys
        }
    }

    suspend fun <T> create(
        method: String,
        vararg args: Argument,
        httpClient: OkHttpClient? = null,
        wrap: (Remote, JsonElement) -> T,
    ): T {
        val child = Remote(bridge, this, callbacksIn(args))
        try {
            return inBackground {
                children += child
                bridge.callbacks += child.callbacks
                // Any other object uses the client of its parent.
                if (parent == null) bridge.httpClients[child.handle] = Http(httpClient)
                val params = mapOf("target" to handle, "handle" to child.handle, "args" to args.toMap())
                decodeSafely(bridge.call(method, params)) { wrap(child, it) }
            }
        } catch (error: Throwable) {
            // A cancelled call may have succeeded in the script.
            val _ = runCatching { child.close() }
            throw error
        }
    }

    fun lenderOf(database: LentDatabase) = Callback(Lender(bridge, database)::answer)

    suspend fun close(): Unit = withContext(NonCancellable) {
        inBackground {
            try {
                bridge.call("close", mapOf("target" to handle))
            } finally {
                release()
            }
        }
    }

    private fun release() {
        scope.cancel()
        for (child in children) child.release()
        parent?.children?.remove(this)
        bridge.callbacks -= callbacks.keys
        bridge.httpClients.remove(handle)?.close()
    }

    companion object {
        /** One engine serves the process, because only calls in the same engine take turns at a state folder. */
        val root = Remote(Bridge { readResource("embedded.js") })
    }
}

private fun callbacksIn(args: Array<out Argument>) =
    args.flatMap { (_, value) -> value as? List<*> ?: listOf(value) }.filterIsInstance<Callback>().associateBy { it.id }

/** Carries an error out as a value, because in debug mode coroutines would throw a copy of the app's exception. */
private suspend fun <T> inBackground(work: suspend () -> T): T =
    withContext(ioThreads) { runCatching { work() } }.getOrThrow()
