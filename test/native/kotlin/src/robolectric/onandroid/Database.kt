package onandroid

import android.database.DatabaseUtils
import android.database.sqlite.SQLiteDatabase
import app.MemoryKeyStore
import app.Phone
import app.Report
import holdfast.ActionResult
import holdfast.AndroidDatabase
import holdfast.Backups
import holdfast.Loss
import holdfast.use
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.coroutineScope
import kotlinx.coroutines.isActive
import kotlinx.coroutines.launch
import org.robolectric.RuntimeEnvironment
import samples.MessageStore
import java.io.File
import java.io.RandomAccessFile

/** Without the lock of `access`, six of seven restores broke a transaction. */
private const val RESTORES = 3
private const val ROWS_PER_TRANSACTION = 5

/** Backs up and restores the manual's `MessageStore` beside a thread that writes, and then backs it up with a damaged page. */
suspend fun Phone.lendDatabase(): Report = openAccount(File(setting("folder")), MemoryKeyStore()).use { account ->
    account.turnOn(passcode)
    val store = MessageStore(RuntimeEnvironment.getApplication())
    store.access {
        it.execSQL("INSERT INTO messages (text) VALUES ('first')")
        // The SQLite of Android 15 finds fault with such an index even if it is complete.
        it.execSQL("CREATE VIRTUAL TABLE search USING fts4(content='', text)")
        it.execSQL("INSERT INTO search (docid, text) VALUES (1, 'first')")
        it.execSQL("CREATE TABLE drafts AS SELECT 'unsent' AS text")
    }
    val backups = account.openBackups(historyUrl, data, store) { headers }
    val results = listOf(true, false).map { hasLog ->
        store.setWriteAheadLoggingEnabled(hasLog)
        besideWriter(store) { listOf(backups.backUp().kind.value) + List(RESTORES) { restore(backups) } }
    }
    val report = mapOf("results" to results, "halfTransactions" to store.count("text = 'new'") % ROWS_PER_TRANSACTION)
    report + backUpDamaged(store, backups)
}

private suspend fun restore(backups: Backups): String =
    backups.restore(accept = listOf(Loss.DEVICE_DATA)).let { if (it is ActionResult.Done) "done" else it.message }

private fun AndroidDatabase.count(where: String) = access { DatabaseUtils.queryNumEntries(it, "messages", where) }

private suspend fun <T> besideWriter(store: AndroidDatabase, work: suspend () -> T): T = coroutineScope {
    val writer = launch(Dispatchers.IO) {
        while (isActive) {
            store.access(::receiveMessages)
            Thread.sleep(5)
        }
    }
    work().also { writer.cancelAndJoin() }
}

private fun receiveMessages(database: SQLiteDatabase) {
    database.beginTransaction()
    try {
        repeat(ROWS_PER_TRANSACTION) {
            database.execSQL("INSERT INTO messages (text) VALUES ('new')")
            Thread.sleep(4)
        }
        database.setTransactionSuccessful()
    } finally {
        database.endTransaction()
    }
}

private suspend fun backUpDamaged(store: AndroidDatabase, backups: Backups): Report {
    val offset = store.access {
        val page = DatabaseUtils.longForQuery(it, "SELECT rootpage FROM sqlite_master WHERE name = 'drafts'", null)
        (page - 1) * it.pageSize
    }
    store.whileClosed { RandomAccessFile(store.path, "rw").use { it.apply { seek(offset) }.writeLong(-1) } }
    backups.backUp()
    val alerts = backups.state.value.alerts.map { it.kind.value }
    val kept = store.count("text = 'first'")
    // The same check by the app reaches Android's own handler, which deletes the file.
    val _ = runCatching { store.access { it.rawQuery("PRAGMA quick_check", null).use { cursor -> cursor.count } } }
    return mapOf("alerts" to alerts, "keptMessages" to kept, "survivesOwnCheck" to store.path.exists())
}
