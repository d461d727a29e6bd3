package app

import holdfast.BackupKey
import holdfast.History
import holdfast.Recovered
import kotlinx.coroutines.CancellationException
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.coroutineScope
import kotlinx.coroutines.launch

private suspend fun Phone.openHistory(): Pair<BackupKey, History> {
    val vault = connect()
    val key = (vault.recover(passcode) as? Recovered.Opened)?.key
        ?: BackupKey.generate().also { vault.store(passcode, it) }
    return key to vault.openHistory(key, historyUrl) { headers }
}

suspend fun Phone.backup(): Report {
    val (key, history) = openHistory()
    var done = 0L
    val result = history.backup(items) { done = it.done }
    history.prune(keep = 7)
    return mapOf("key" to key.toHex(), "uploadedBytes" to result.uploadedBytes, "done" to done)
}

suspend fun Phone.restore(): Report {
    val (key, history) = openHistory()
    val failed = history.restore(data).failed
    val damage = history.check(budgetBytes = 1_000_000).damage
    return mapOf("key" to key.toHex(), "failed" to failed.size, "damage" to damage.size)
}

suspend fun Phone.cancelBackup(): Report = coroutineScope {
    val (_, history) = openHistory()
    var thrown: Throwable? = null
    val backup = launch { thrown = runCatching { history.backup(items) }.exceptionOrNull() }
    post("/stalled")
    backup.cancelAndJoin()
    val leftOpen = post("/cancelled")
    history.backup(items)
    mapOf(
        "wasCancelled" to (thrown is CancellationException),
        "leftOpen" to leftOpen,
        "snapshots" to history.list().size,
    )
}
