package holdfast.internal

import kotlinx.coroutines.CancellationException
import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.Job
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.delay
import kotlinx.coroutines.ensureActive
import kotlinx.coroutines.launch
import kotlinx.coroutines.withContext
import kotlinx.serialization.json.Json
import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.jsonArray
import java.util.concurrent.ConcurrentHashMap
import java.util.concurrent.atomic.AtomicLong

private val lastId = AtomicLong()

/** Numbers calls, handles and callbacks. */
internal fun nextId(): Long = lastId.incrementAndGet()

internal class Answer(val result: Any?, val payload: ByteArray? = null)

/** JSON-RPC with the script, in both directions (docs/spec/embedded.md). */
internal class Bridge(private val script: () -> String) {
    val callbacks: MutableMap<Long, Callback> = ConcurrentHashMap()

    /** By the handles of their accounts. */
    val httpClients: MutableMap<Long, Http> = ConcurrentHashMap()

    private val calls: MutableMap<Long, CompletableDeferred<Result<JsonElement>>> = ConcurrentHashMap()
    private val requests: MutableMap<Long, Job> = ConcurrentHashMap()
    private var running: Engine? = null

    /** If it is cancelled, it throws only once the script has stopped the call's work. */
    suspend fun call(method: String, params: Map<String, Any?>): JsonElement {
        val id = nextId()
        val message = messageOf("id" to id, "method" to method, "params" to params)
        val outcome = CompletableDeferred<Result<JsonElement>>()
        val engine = synchronized(this) {
            calls[id] = outcome
            engine()
        }
        engine.post(message)
        val result = try {
            outcome.await()
        } catch (cancellation: CancellationException) {
            engine.post(messageOf("method" to "abort", "params" to listOf(id)))
            withContext(NonCancellable) { outcome.join() }
            throw cancellation
        } finally {
            calls.remove(id)
        }
        return result.getOrThrow()
    }

    @Synchronized
    private fun engine(): Engine = running ?: Engine(script, ::receive, ::reset).also { running = it }

    /** A message is lost, and any call may be waiting for it. The next call starts a new engine, without objects. */
    @Synchronized
    private fun reset(error: Throwable) {
        running = null
        for (request in requests.values) request.cancel()
        for (outcome in calls.values) outcome.complete(Result.failure(bridgeFailure(error)))
    }

    private fun receive(message: Message) {
        val json = Json.parseToJsonElement(message.text)
        val id = json["id"].asLong()
        val method = json["method"].orNull()?.asString()
        if (method != null) return serve(id) { answer(method, json["params"].jsonArray, message.payload) }
        val error = json["error"].orNull()?.asError { callbacks[it]?.lastThrown }
        calls[id]?.complete(if (error == null) Result.success(json["result"]) else Result.failure(error))
    }

    private fun serve(id: Long, work: suspend () -> Answer) {
        // A later engine uses the same ids, and must not get this reply.
        val engine = engine()
        val job = background.launch {
            val reply = try {
                work().let { messageOf("id" to id, "result" to it.result, payload = it.payload) }
            } catch (error: Throwable) {
                ensureActive()
                messageOf("id" to id, "error" to mapOf("message" to error.safeMessage))
            }
            engine.post(reply)
        }
        requests[id] = job
        job.invokeOnCompletion { requests.remove(id, job) }
    }

    private suspend fun answer(method: String, params: List<JsonElement>, payload: ByteArray?): Answer {
        val first = params[0]
        return when (method) {
            "fetch" -> httpClients.getValue(first["vault"].asLong()).fetch(first, payload)
            "argon2id" -> Answer(Argon2id.hash(first))
            "syncFile" -> Answer(DeviceFiles.sync(first.asString()))
            "sleep" -> Answer(delay(first.asLong()))
            "callback" -> Answer(callbacks.getValue(first.asLong()).call(params[1]))
            "abort" -> Answer(requests[first.asLong()]?.cancelAndJoin())
            else -> throw HostException("there is no request $method")
        }
    }
}

private fun messageOf(vararg members: Pair<String, Any?>, payload: ByteArray? = null) =
    Message(jsonText(mapOf("jsonrpc" to "2.0", *members)), payload)
