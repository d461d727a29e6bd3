package bench

import app.Phone
import app.Report
import app.backupsOf
import app.openUnlocked
import app.requireDone
import app.runStep
import app.scenarioSteps
import holdfast.BackupKey
import holdfast.BackupOutcome
import holdfast.internal.Argon2id
import kotlinx.coroutines.delay
import kotlinx.serialization.json.JsonObject
import kotlinx.serialization.json.JsonPrimitive
import java.io.File
import kotlin.system.measureTimeMillis

/** The app of scripts/bench/native/main.ts. It has the scenario's steps too, so that R8 keeps what an app needs. */
fun main(args: Array<String>) {
    val steps = mapOf<String, suspend Phone.() -> Report>(
        "vault" to Phone::vault,
        "argon2id" to Phone::argon2id,
        "history" to Phone::history,
        "memory" to Phone::memory,
    )
    runStep(scenarioSteps + steps, args)
}

private val Phone.rounds get() = 0..<setting("rounds").toInt()

private suspend fun Phone.vault(): Report {
    val account = openUnlocked()
    val passcodes = listOf(passcode) + rounds.map { BackupKey.generate().toHex().take(12) }
    val (recoverMs, rotateMs) = passcodes.zipWithNext { current, next ->
        val beganMs = CpuTime.nowMs()
        account.unlock(current).requireDone()
        val recoveredMs = CpuTime.nowMs()
        account.reportLostDevice(next).requireDone()
        Pair(recoveredMs - beganMs, CpuTime.nowMs() - recoveredMs)
    }.unzip()
    return mapOf("recoverMs" to recoverMs, "rotateMs" to rotateMs)
}

private suspend fun Phone.argon2id(): Report {
    val input = JsonPrimitive("A".repeat(22))
    val request = JsonObject(settings + mapOf("password" to input, "salt" to input))
    return mapOf("ms" to rounds.map { measureTimeMillis { Argon2id.hash(request) } })
}

private suspend fun Phone.history(): Report {
    val (backupMs, restoreMs) = rounds.map { round ->
        val login = mapOf("authorization" to "Bearer $user-$round")
        // Each round is the first backup of a new device, into an empty storage.
        for (name in listOf(".holdfast-backups", ".holdfast-marks")) File(data, name).deleteRecursively()
        val source = openUnlocked(File("${setting("folder")}-$round"))
        val target = openUnlocked(File("${setting("folder")}-$round-new"))
        val backups = source.openBackups(historyUrl, data) { login }
        val restoring = target.openBackups(historyUrl, File("$data-$round")) { login }
        val backupMs = measureTimeMillis { check(backups.backUp().kind == BackupOutcome.DONE) }
        val restoreMs = measureTimeMillis { restoring.restore().requireDone() }
        source.close()
        target.close()
        Pair(backupMs, restoreMs)
    }.unzip()
    return mapOf("backupMs" to backupMs, "restoreMs" to restoreMs)
}

private fun statusMiB(name: String): Double =
    File("/proc/self/status").readLines().single { it.startsWith(name) }.filter(Char::isDigit).toDouble() / 1024

private suspend fun Phone.memory(): Report {
    val backups = backupsOf(openUnlocked())
    // Otherwise the backup would hide in the heap that Argon2id has left.
    System.gc()
    delay(2000)
    val idleMiB = statusMiB("VmRSS")
    // Resets the peak, as proc(5) describes.
    File("/proc/self/clear_refs").writeText("5")
    check(backups.backUp().kind == BackupOutcome.DONE)
    return mapOf("idleMiB" to idleMiB, "peakMiB" to statusMiB("VmHWM"))
}
