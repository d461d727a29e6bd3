package holdfast

import holdfast.internal.Answer
import holdfast.internal.HostException
import holdfast.internal.Http
import holdfast.internal.Remote
import holdfast.internal.asString
import mockwebserver3.MockResponse
import mockwebserver3.MockWebServer
import mockwebserver3.SocketEffect
import okhttp3.Headers.Companion.headersOf
import okhttp3.OkHttpClient
import java.io.IOException
import java.net.SocketTimeoutException
import kotlin.test.AfterTest
import kotlin.test.Test
import kotlin.test.assertEquals
import kotlin.test.assertFailsWith
import kotlin.test.assertFalse

class HttpTest {
    private val server = MockWebServer().apply { start() }
    private val hangUp = MockResponse.Builder().onResponseStart(SocketEffect.ShutdownConnection).build()
    private val http = Http(
        OkHttpClient.Builder()
            .addInterceptor { error("the app's interceptor was used") }
            .addNetworkInterceptor { error("the app's network interceptor was used") }
            .authenticator { _, _ -> error("the app's authenticator was used") }
            .build(),
    )
    private val Answer.status get() = (result as Map<*, *>)["status"]

    @AfterTest
    fun stop() = server.close()

    private suspend fun fetch(method: String, body: ByteArray? = null): Answer {
        val headers = emptyMap<String, String>()
        val request = jsonOf("method" to method, "url" to "${server.url("/")}", "headers" to headers, "bytesMax" to 4)
        return http.fetch(request, body)
    }

    @Test
    fun `follows no redirect, and answers no challenge`() = suspending {
        for (status in listOf(302, 307, 401)) {
            server.enqueue(MockResponse(status, headersOf("location", "/other")))
            assertEquals(status, fetch("GET").status)
        }
        assertEquals(3, server.requestCount)
    }

    @Test
    fun `never repeats a PUT`() = suspending {
        for (status in listOf(408, 503)) server.enqueue(MockResponse(status, headersOf("retry-after", "0")))
        server.enqueue(hangUp)
        server.enqueue(MockResponse())
        assertEquals(408, fetch("PUT", ByteArray(9)).status)
        assertEquals(503, fetch("PUT").status)
        assertFailsWith<IOException> { fetch("PUT", ByteArray(9)) }
        assertEquals(3, server.requestCount)
    }

    @Test
    fun `gives up a silent connection, and takes a new one`() = suspending {
        val impatient = Http(null, idleMs = 2_000)
        val headers = emptyMap<String, String>()
        val request = jsonOf("method" to "GET", "url" to "${server.url("/")}", "headers" to headers, "bytesMax" to 4)
        server.enqueue(MockResponse.Builder().onResponseStart(SocketEffect.Stall).build())
        server.enqueue(MockResponse())
        assertFailsWith<SocketTimeoutException> { impatient.fetch(request, null) }
        assertEquals(200, impatient.fetch(request, null).status)
        assertEquals(listOf(0, 1), List(2) { server.takeRequest().connectionIndex })
    }

    @Test
    fun `reads at most bytesMax`() = suspending {
        server.enqueue(MockResponse(body = "1234"))
        server.enqueue(MockResponse.Builder().chunkedBody("12345", 2).build())
        assertEquals("1234", fetch("GET").payload?.decodeToString())
        assertFailsWith<HostException> { fetch("GET") }
    }

    @Test
    fun `tells the script of no URL and no header in an error`() = suspending {
        val bridge = bridgeTo(
            """
            run: async (args, { handle }) =>
              (await ask('fetch', { ...args, vault: handle, method: 'PUT', bytesMax: 4 })).error.message
            """,
        )
        server.enqueue(hangUp)
        val url = "${server.url("/secret")}"
        for ((address, token) in listOf(url to "", "secret" to "", url to "a\nsecret")) {
            val args = arrayOf("url" to address, "headers" to mapOf("x-token" to token))
            val message = Remote(bridge).create("run", *args) { _, json -> json.asString() }
            assertFalse("secret" in message || "${server.port}" in message, message)
        }
    }
}
