package holdfast.internal

import kotlinx.coroutines.CancellationException
import kotlinx.coroutines.async
import kotlinx.serialization.json.JsonElement
import okhttp3.Authenticator
import okhttp3.ConnectionPool
import okhttp3.CookieJar
import okhttp3.EventListener
import okhttp3.Headers.Companion.toHeaders
import okhttp3.MediaType
import okhttp3.OkHttpClient
import okhttp3.Protocol
import okhttp3.Request
import okhttp3.RequestBody
import okhttp3.Response
import okio.BufferedSink
import java.time.Duration
import java.util.concurrent.ConcurrentHashMap
import java.util.concurrent.TimeUnit
import javax.net.ssl.SSLException

/** Enough for seven nodes, the app's server and the parallel transfers of a backup. */
private const val IDLE_CONNECTIONS_MAX = 16

/** The script sees only whole answers, so the host finds a connection on which nothing moves any more. */
private const val IDLE_MS = 25_000L

/** What waits in this buffer looks sent. With the usual megabytes, a slow upload would look silent. */
private const val SEND_BUFFER_BYTES = 128 * 1024

/** The HTTP client of one account. Of the app's client it keeps how that connects: trust, pins, proxy and DNS. */
internal class Http(appClient: OkHttpClient?, idleMs: Long = IDLE_MS) {
    private val pool = ConnectionPool(IDLE_CONNECTIONS_MAX, 1, TimeUnit.MINUTES)

    private val client = (appClient?.newBuilder() ?: OkHttpClient.Builder()).let { builder ->
        // They could log signed URLs, repeat a PUT, or send the app's login to the nodes.
        builder.interceptors().clear()
        builder.networkInterceptors().clear()
        builder
            .eventListener(EventListener.NONE)
            .authenticator(Authenticator.NONE)
            .cookieJar(CookieJar.NO_COOKIES)
            .cache(null)
            .followRedirects(false)
            .connectionPool(pool)
            // An abort by the script would leave a dead connection of HTTP/2 in the pool.
            .protocols(listOf(Protocol.HTTP_1_1))
            .callTimeout(Duration.ZERO)
            .readTimeout(Duration.ofMillis(idleMs))
            .writeTimeout(Duration.ofMillis(idleMs))
            .addNetworkInterceptor { chain ->
                chain.connection()?.socket()?.sendBufferSize = SEND_BUFFER_BYTES
                chain.proceed(chain.request())
            }
            .build()
    }

    /** By the profile's authorities. The pool never gives one client a connection that another has checked. */
    private val nodeClients = ConcurrentHashMap<String, OkHttpClient>()

    /** Answers the script's request `fetch`. */
    suspend fun fetch(request: JsonElement, body: ByteArray?): Answer {
        val nodeClient = request["ca"].orNull()?.let { nodeClients.computeIfAbsent(it.asString(), client::trusting) }
        val call = (nodeClient ?: client).newCall(requestOf(request, body))
        // Not a child, because nothing interrupts a DNS lookup. A cancelled call sends nothing after it.
        val answer = background.async { call.execute().use { answerOf(it, request["bytesMax"].asLong()) } }
        try {
            return answer.await()
        } catch (cancellation: CancellationException) {
            call.cancel()
            throw cancellation
        } catch (error: SSLException) {
            throw error.whyUntrusted()?.let(::HostException) ?: error
        }
    }

    fun close() = pool.evictAll()
}

private fun requestOf(request: JsonElement, body: ByteArray?): Request {
    val method = request["method"].asString()
    val bytes = body ?: ByteArray(0).takeIf { method == "POST" || method == "PUT" }
    return Request.Builder()
        .url(request["url"].asString())
        .headers(request["headers"].asMap { it.asString() }.toHeaders())
        // A late copy of a PUT could bring back an object that a prune has deleted.
        .method(method, bytes?.let { Body(it, mayRepeat = method != "PUT") })
        .build()
}

private fun answerOf(response: Response, bytesMax: Long): Answer {
    val source = response.body.source()
    if (source.request(bytesMax + 1)) throw HostException("the answer has more than $bytesMax bytes")
    val headers = response.headers.toMultimap().mapValues { it.value.joinToString() }
    return Answer(mapOf("status" to response.code, "headers" to headers), source.readByteArray())
}

private class Body(private val bytes: ByteArray, private val mayRepeat: Boolean) : RequestBody() {
    override fun contentType(): MediaType? = null

    override fun contentLength() = bytes.size.toLong()

    override fun isOneShot() = !mayRepeat

    /** In pieces, because the sink copies all that it is given before it sends any. */
    override fun writeTo(sink: BufferedSink) {
        for (at in bytes.indices step PIECE_BYTES) sink.write(bytes, at, minOf(PIECE_BYTES, bytes.size - at))
    }

    private companion object {
        const val PIECE_BYTES = 32 * 1024
    }
}
