package holdfast

import android.content.Context
import android.database.Cursor
import android.database.DatabaseErrorHandler
import android.database.DefaultDatabaseErrorHandler
import android.database.sqlite.SQLiteDatabase
import android.database.sqlite.SQLiteOpenHelper
import java.io.File
import java.util.concurrent.locks.ReentrantReadWriteLock
import kotlin.concurrent.read
import kotlin.concurrent.write

/**
 * An [SQLiteOpenHelper] that [Backups] can borrow. Extend it in place of that class, keep one instance, and use the
 * database only inside [access].
 *
 * It is a base class because a helper takes its error handler only in the constructor. Android's default handler
 * deletes a database in which a statement finds damage, and a backup checks every page.
 */
public abstract class AndroidDatabase private constructor(
    context: Context,
    name: String,
    factory: SQLiteDatabase.CursorFactory?,
    version: Int,
    private val handler: SparingHandler,
) : SQLiteOpenHelper(context, name, factory, version, handler),
    LentDatabase {
    /** Takes what [SQLiteOpenHelper] takes. [errorHandler] hears only of damage that the app's own statements find. */
    @JvmOverloads
    public constructor(
        context: Context,
        name: String,
        factory: SQLiteDatabase.CursorFactory?,
        version: Int,
        errorHandler: DatabaseErrorHandler? = null,
    ) : this(context, name, factory, version, SparingHandler(errorHandler ?: DefaultDatabaseErrorHandler()))

    final override val path: File = context.getDatabasePath(name)

    /** A restore takes this lock, because [close] waits for no other thread. */
    private val lock = ReentrantReadWriteLock()

    /**
     * Runs the app's queries or a transaction, while no restore can close the database. Several threads may be in here
     * at once. Keep neither the database nor a cursor beyond [work].
     */
    public fun <T> access(work: (SQLiteDatabase) -> T): T = lock.read { work(opened()) }

    /** The connection on which `secure_delete` is on. Without that, deleted rows stay in the file and its backups. */
    @Volatile
    private var prepared: SQLiteDatabase? = null

    // This is not in `onConfigure`, which an app may override without calling this class.
    private fun opened(): SQLiteDatabase = writableDatabase.also { database ->
        if (database === prepared) return@also
        // In a transaction, the statement runs on the pool's connection that writes.
        database.beginTransactionNonExclusive()
        try {
            database.rawQuery("PRAGMA secure_delete = ON", null).use(::rowsOf)
            database.setTransactionSuccessful()
        } finally {
            database.endTransaction()
        }
        prepared = database
    }

    // Android keeps other threads out of this thread's transactions.
    final override suspend fun withConnection(use: (query: SqlQuery) -> Unit): Unit = lock.read {
        handler.sparing { use { sql -> writableDatabase.rawQuery(sql, null).use(::rowsOf) } }
    }

    final override suspend fun whileClosed(replace: () -> Unit): Unit = lock.write {
        // The helper opens the file under its own monitor, also for a caller outside of `access`.
        synchronized(this) {
            close()
            replace()
        }
    }
}

private fun rowsOf(cursor: Cursor): List<List<String?>> = buildList {
    while (cursor.moveToNext()) add(List(cursor.columnCount, cursor::getString))
}

/** Passes damage on to the app's handler, unless a statement of the SDK has found it. That statement still throws. */
private class SparingHandler(private val ofApp: DatabaseErrorHandler) : DatabaseErrorHandler {
    private val isLent = ThreadLocal.withInitial { false }

    fun sparing(work: () -> Unit) {
        isLent.set(true)
        try {
            work()
        } finally {
            isLent.remove()
        }
    }

    override fun onCorruption(database: SQLiteDatabase) {
        if (!isLent.get()) ofApp.onCorruption(database)
    }
}
