package holdfast.internal

import okhttp3.OkHttpClient
import java.security.GeneralSecurityException
import java.security.KeyStore
import java.security.cert.CertificateException
import java.security.cert.CertificateFactory
import javax.net.ssl.SSLContext
import javax.net.ssl.SSLException
import javax.net.ssl.SSLPeerUnverifiedException
import javax.net.ssl.TrustManagerFactory
import javax.net.ssl.X509TrustManager

private const val CAUSES_MAX = 8

/** The same client, but it trusts only the authorities in this PEM text. */
internal fun OkHttpClient.trusting(pem: String): OkHttpClient {
    val authorities = try {
        CertificateFactory.getInstance("X.509").generateCertificates(pem.byteInputStream())
    } catch (error: CertificateException) {
        throw HostException("\"ca\" of the profile cannot be read: ${error.message}")
    }
    val store = KeyStore.getInstance(KeyStore.getDefaultType()).apply { load(null) }
    for ((index, authority) in authorities.withIndex()) store.setCertificateEntry("$index", authority)
    val factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm()).apply { init(store) }
    val manager = factory.trustManagers.filterIsInstance<X509TrustManager>().single()
    val context = SSLContext.getInstance("TLS").apply { init(null, arrayOf(manager), null) }
    return newBuilder().sslSocketFactory(context.socketFactory, manager).build()
}

/** The checks of a certificate never see a path or a header, so their words are safe to pass on. */
internal fun SSLException.whyUntrusted(): String? {
    if (this is SSLPeerUnverifiedException) return "the server's certificate is for another host, or fits no pin"
    val check = generateSequence(cause) { it.cause }.take(CAUSES_MAX).lastOrNull { it is GeneralSecurityException }
    return check?.let { "the server's certificate is not trusted: ${it.message ?: it.javaClass.simpleName}" }
}
