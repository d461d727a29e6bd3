package holdfast

import holdfast.internal.Http
import holdfast.internal.safeMessage
import mockwebserver3.MockResponse
import mockwebserver3.MockWebServer
import okhttp3.OkHttpClient
import okhttp3.tls.HandshakeCertificates
import okhttp3.tls.HeldCertificate
import java.net.InetAddress
import kotlin.test.AfterTest
import kotlin.test.Test
import kotlin.test.assertContains
import kotlin.test.assertEquals

class TlsTest {
    private val authority = HeldCertificate.Builder().certificateAuthority(0).build()
    private val other = HeldCertificate.Builder().certificateAuthority(0).build().certificatePem()
    private val server = MockWebServer().apply {
        val own = HeldCertificate.Builder().addSubjectAlternativeName("127.0.0.1").signedBy(authority).build()
        useHttps(HandshakeCertificates.Builder().heldCertificate(own).build().sslSocketFactory())
        enqueue(MockResponse(body = "ok"))
        start(InetAddress.getByName("127.0.0.1"), 0)
    }

    @AfterTest
    fun stop() = server.close()

    /** @return the body, or the error as the script gets it */
    private suspend fun Http.outcome(ca: String?, host: String = "127.0.0.1"): String {
        val url = "https://$host:${server.port}/"
        val headers = emptyMap<String, String>()
        val request = jsonOf("method" to "GET", "url" to url, "headers" to headers, "bytesMax" to 4, "ca" to ca)
        return runCatching { fetch(request, null).payload!!.decodeToString() }.getOrElse { it.safeMessage }
    }

    @Test
    fun `an authority counts only for the requests that name it, also on an open connection`() = suspending {
        val http = Http(null)
        assertEquals("ok", http.outcome(other + authority.certificatePem()))
        for (ca in listOf(null, other)) assertContains(http.outcome(ca), "certificate is not trusted: unable to find")
    }

    @Test
    fun `an authority replaces the trust of the app's client`() = suspending {
        val trust = HandshakeCertificates.Builder().addTrustedCertificate(authority.certificate).build()
        val http = Http(OkHttpClient.Builder().sslSocketFactory(trust.sslSocketFactory(), trust.trustManager).build())
        assertEquals("ok", http.outcome(null))
        assertContains(http.outcome(other), "certificate is not trusted")
    }

    @Test
    fun `names a wrong host and a damaged authority`() = suspending {
        assertContains(Http(null).outcome(authority.certificatePem(), "localhost"), "is for another host")
        assertContains(Http(null).outcome(other.take(100)), "\"ca\" of the profile cannot be read")
    }
}
