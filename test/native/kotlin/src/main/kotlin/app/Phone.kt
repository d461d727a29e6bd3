package app

import holdfast.ActionResult
import holdfast.BackupAccount
import holdfast.BackupKeyStore
import holdfast.GuardedAction
import holdfast.Holdfast
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.withContext
import kotlinx.serialization.json.Json
import kotlinx.serialization.json.jsonObject
import kotlinx.serialization.json.jsonPrimitive
import okhttp3.Headers.Companion.toHeaders
import okhttp3.OkHttpClient
import okhttp3.Request
import okhttp3.RequestBody.Companion.toRequestBody
import java.io.File
import java.security.KeyStore
import java.security.cert.CertificateFactory
import java.time.Duration
import javax.net.ssl.SSLContext
import javax.net.ssl.TrustManagerFactory
import javax.net.ssl.X509TrustManager

/** A busy machine must not look like a silent fleet. */
const val PATIENCE_MS = 300_000L

/** The `Settings` of backend.ts, and the app's own server. */
class Phone(settingsFile: File) {
    val settings = Json.parseToJsonElement(settingsFile.readText()).jsonObject
    val user = setting("user")
    val passcode = setting("passcode")
    val data = File(setting("data"))
    val historyUrl = "${setting("server")}/history"
    val headers = mapOf("authorization" to "Bearer $user")
    val client = clientTrusting(File(setting("caFile")))

    fun setting(name: String): String = settings.getValue(name).jsonPrimitive.content

    suspend fun post(path: String, body: String = ""): String = withContext(Dispatchers.IO) {
        val request = Request.Builder().url(setting("server") + path).headers(headers.toHeaders())
        client.newCall(request.post(body.toRequestBody()).build()).execute().use { it.body.string() }
    }

    suspend fun openAccount(
        folder: File = File(setting("folder")),
        keyStore: BackupKeyStore = MemoryKeyStore(),
        verifyPerson: suspend (GuardedAction) -> Boolean = { true },
    ): BackupAccount = Holdfast.openBackupAccount(
        setting("profile"),
        folder,
        user,
        keyStore,
        patienceMs = PATIENCE_MS,
        verifyPerson = verifyPerson,
        httpClient = client,
    ) { post("/login", it.clientKey) }

    /** Opens the account as another device of the same person. */
    suspend fun openAccountOn(device: String) = openAccount(File("${setting("folder")}-$device"))
}

fun ActionResult.requireDone() = this as? ActionResult.Done ?: error("$this")

private fun clientTrusting(caFile: File): OkHttpClient {
    val authority = caFile.inputStream().use(CertificateFactory.getInstance("X.509")::generateCertificate)
    val store = KeyStore.getInstance(KeyStore.getDefaultType()).apply {
        load(null)
        setCertificateEntry("fleet", authority)
    }
    val managers = TrustManagerFactory.getInstance("PKIX").apply { init(store) }.trustManagers
    val tls = SSLContext.getInstance("TLS").apply { init(null, managers, null) }
    return OkHttpClient.Builder()
        .sslSocketFactory(tls.socketFactory, managers.single() as X509TrustManager)
        .readTimeout(Duration.ZERO)
        .build()
}
