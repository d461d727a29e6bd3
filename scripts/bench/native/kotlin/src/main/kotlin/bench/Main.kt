package bench

import app.Phone
import app.Report
import app.runStep
import app.scenarioSteps
import holdfast.BackupKey
import holdfast.Recovered
import holdfast.Vault
import holdfast.internal.Argon2id
import holdfast.internal.asString
import holdfast.internal.get
import holdfast.use
import kotlinx.coroutines.delay
import kotlinx.serialization.json.JsonObject
import kotlinx.serialization.json.JsonPrimitive
import java.io.File
import kotlin.system.measureTimeMillis

/** The app of scripts/bench/native/main.ts. It has the scenario's steps too, so that R8 keeps what an app needs. */
fun main(args: Array<String>) {
    val steps = mapOf<String, suspend Phone.() -> Report>(
        "vault" to { if ("script" in settings) earlierVault() else vault() },
        "argon2id" to Phone::argon2id,
        "history" to Phone::history,
        "memory" to Phone::memory,
    )
    runStep(scenarioSteps + steps, args)
}

private val Phone.rounds get() = 0..<setting("rounds").toInt()

private suspend fun Phone.storeNewKey(): Pair<Vault, BackupKey> {
    val key = BackupKey.generate()
    return connect().apply { store(passcode, key) } to key
}

private suspend fun <K> Phone.measureVault(recover: suspend (String) -> K, rotate: suspend (K, String) -> Any): Report {
    val passcodes = listOf(passcode) + rounds.map { BackupKey.generate().toHex().take(12) }
    val (recoveries, rotations) = passcodes.zipWithNext { current, next ->
        val began = CpuTime.now()
        val key = recover(current)
        val recovered = CpuTime.now()
        rotate(key, next)
        Pair(recovered - began, CpuTime.now() - recovered)
    }.unzip()
    return mapOf(
        "recoverMs" to recoveries.map { it.processMs },
        "rotateMs" to rotations.map { it.processMs },
        "recoverThreadsMs" to recoveries.map { it.threadsMs },
        "rotateThreadsMs" to rotations.map { it.threadsMs },
    )
}

private suspend fun Phone.vault(): Report {
    val (vault) = storeNewKey()
    return measureVault({ (vault.recover(it) as Recovered.Opened).key }, { key, next -> vault.rotate(key, next) })
}

private suspend fun Phone.earlierVault(): Report {
    val host = EarlierHost(this).apply { connect() }
    host.call("store", passcode, BackupKey.generate())
    return measureVault({ host.call("recover", it)["key"].asString() }, { key, next -> host.call("rotate", key, next) })
}

private suspend fun Phone.argon2id(): Report {
    val input = JsonPrimitive("A".repeat(22))
    val request = JsonObject(settings + mapOf("password" to input, "salt" to input))
    return mapOf("ms" to rounds.map { measureTimeMillis { Argon2id.hash(request) } })
}

private suspend fun Phone.history(): Report {
    val (vault, key) = storeNewKey()
    val (backupMs, restoreMs) = rounds.map { round ->
        val login = mapOf("authorization" to "Bearer $user-$round")
        vault.openHistory(key, historyUrl, name = "round$round") { login }.use { history ->
            Pair(
                measureTimeMillis { history.backup(items) },
                measureTimeMillis { check(history.restore(File("$data-$round")).failed.isEmpty()) },
            )
        }
    }.unzip()
    return mapOf("backupMs" to backupMs, "restoreMs" to restoreMs)
}

private fun statusMiB(name: String): Double =
    File("/proc/self/status").readLines().single { it.startsWith(name) }.filter(Char::isDigit).toDouble() / 1024

private suspend fun Phone.memory(): Report {
    val (vault, key) = storeNewKey()
    val history = vault.openHistory(key, historyUrl) { headers }
    // Otherwise the backup would hide in the heap that Argon2id has left.
    System.gc()
    delay(2000)
    val idleMiB = statusMiB("VmRSS")
    // Resets the peak, as proc(5) describes.
    File("/proc/self/clear_refs").writeText("5")
    history.backup(items)
    return mapOf("idleMiB" to idleMiB, "peakMiB" to statusMiB("VmHWM"))
}
