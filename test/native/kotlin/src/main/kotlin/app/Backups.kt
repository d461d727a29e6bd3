package app

import holdfast.AccountScreen
import holdfast.AlertKind
import holdfast.BackupAccount
import holdfast.BackupOutcome
import holdfast.Backups
import holdfast.HistoryProgress
import kotlinx.coroutines.CancellationException
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.coroutineScope
import kotlinx.coroutines.launch
import java.io.File

/** Turns backups on, or unlocks if they are on. */
suspend fun Phone.openUnlocked(folder: File = File(setting("folder"))): BackupAccount = openAccount(folder).apply {
    val result = if (refresh().screen == AccountScreen.OFF) turnOn(passcode) else unlock(passcode)
    result.requireDone()
}

suspend fun Phone.backupsOf(account: BackupAccount): Backups = account.openBackups(historyUrl, data) { headers }

suspend fun Phone.backup(): Report {
    val account = openUnlocked()
    var last: HistoryProgress? = null
    val result = backupsOf(account).backUp { last = it }
    check(result.kind == BackupOutcome.DONE) { "$result" }
    return mapOf(
        "key" to account.exportKey()?.toHex(),
        "uploadedBytes" to last?.uploadedBytes,
        "done" to last?.done,
        "leftBytes" to last?.run { totalBytes?.minus(bytes) },
    )
}

suspend fun Phone.restore(): Report {
    val account = openUnlocked()
    val backups = backupsOf(account)
    backups.restore().requireDone()
    val alerts = backups.state.value.alerts
    return mapOf(
        "key" to account.exportKey()?.toHex(),
        "failed" to alerts.count { it.kind == AlertKind.UNRESTORED_FILES },
        "damage" to alerts.count { it.kind == AlertKind.DAMAGED_BACKUPS },
    )
}

suspend fun Phone.cancelBackup(): Report = coroutineScope {
    val backups = backupsOf(openUnlocked())
    var thrown: Throwable? = null
    val backup = launch { thrown = runCatching { backups.backUp() }.exceptionOrNull() }
    post("/stalled")
    backup.cancelAndJoin()
    val leftOpen = post("/cancelled")
    backups.backUp()
    mapOf(
        "wasCancelled" to (thrown is CancellationException),
        "leftOpen" to leftOpen,
        "snapshots" to backups.list().size,
    )
}
