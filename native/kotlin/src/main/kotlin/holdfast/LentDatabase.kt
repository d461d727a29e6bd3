package holdfast

import java.io.File

/** Runs one SQL statement to its end, and gives its rows. It throws what the driver throws. */
public typealias SqlQuery = (sql: String) -> List<List<String?>>

/**
 * The app's SQLite database, which [Backups] borrows. Only one process may have it open.
 *
 * Both functions run on background threads that may be blocked, and are never cancelled. Their arguments never throw.
 */
public interface LentDatabase {
    /** Its file, in the folder of the backups or elsewhere. */
    public val path: File

    /**
     * Lends the app's connection: call [use], and let nothing else join its transactions. [use] blocks, and runs all
     * statements on the thread that has called it. It leaves no transaction open.
     */
    public suspend fun withConnection(use: (query: SqlQuery) -> Unit)

    /**
     * For a restore: close every connection, call [replace], and only then open the database again. [replace] blocks
     * until the file can change no more.
     */
    public suspend fun whileClosed(replace: () -> Unit)
}
