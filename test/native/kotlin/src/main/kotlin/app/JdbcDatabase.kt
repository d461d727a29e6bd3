package app

import holdfast.LentDatabase
import holdfast.SqlQuery
import java.io.File
import java.sql.Connection
import java.sql.DriverManager
import java.util.concurrent.locks.ReentrantLock
import kotlin.concurrent.withLock

/** One connection behind a lock, as an app on a JVM would lend it. */
class JdbcDatabase(override val path: File) : LentDatabase {
    private val lock = ReentrantLock(true)
    private var connection: Connection? = null

    @Volatile
    var beforeLoan: suspend () -> Unit = {}

    @Volatile
    var onStatement: (String) -> Unit = {}

    @Volatile
    var isClosedForRestore = false
        private set

    fun run(sql: String) = lock.withLock { query(sql) }

    override suspend fun withConnection(use: (SqlQuery) -> Unit) {
        beforeLoan()
        lock.withLock { use { sql -> query(sql).also { onStatement(sql) } } }
    }

    override suspend fun whileClosed(replace: () -> Unit) = lock.withLock {
        connection?.close()
        connection = null
        isClosedForRestore = true
        replace()
        isClosedForRestore = false
    }

    private fun query(sql: String): List<List<String?>> {
        check(lock.isHeldByCurrentThread) { "the statement is on another thread than the loan" }
        val open = connection ?: DriverManager.getConnection("jdbc:sqlite:$path").also { connection = it }
        return open.createStatement().use { statement ->
            if (!statement.execute(sql)) return emptyList()
            val rows = statement.resultSet
            buildList { while (rows.next()) add(List(rows.metaData.columnCount) { rows.getString(it + 1) }) }
        }
    }
}
