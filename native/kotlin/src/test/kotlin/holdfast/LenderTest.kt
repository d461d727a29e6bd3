package holdfast

import holdfast.internal.Remote
import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.isActive
import kotlinx.coroutines.launch
import kotlinx.coroutines.yield
import org.junit.Rule
import org.junit.rules.TemporaryFolder
import java.io.File
import java.sql.DriverManager
import java.util.concurrent.locks.ReentrantLock
import kotlin.concurrent.withLock
import kotlin.test.Test
import kotlin.test.assertEquals
import kotlin.test.assertFailsWith
import kotlin.test.assertTrue

private const val WRITE = "INSERT INTO writes DEFAULT VALUES"

private class Database(override val path: File) : LentDatabase {
    private val lock = ReentrantLock(true)
    private val connection = DriverManager.getConnection("jdbc:sqlite:$path")
    val statements = mutableListOf<String>()
    val sizeAtReturn = CompletableDeferred<Long>()

    fun run(sql: String): List<List<String?>> = lock.withLock {
        connection.createStatement().use {
            val rows = if (it.execute(sql)) it.resultSet else null
            if (rows?.next() == true) listOf(listOf(rows.getString(1))) else emptyList()
        }
    }

    override suspend fun withConnection(use: (SqlQuery) -> Unit) {
        lock.withLock {
            use { sql ->
                check(lock.isHeldByCurrentThread)
                statements += sql
                // An app that forgets its lock writes into the script's transaction.
                run(sql).also { if (sql.startsWith("BEGIN")) run(WRITE) }
            }
        }
        sizeAtReturn.complete(path.length())
    }

    override suspend fun whileClosed(replace: () -> Unit) {
        connection.close()
        replace()
        val size = path.length()
        // It throws if this coroutine was cancelled, and the app would then not open its database.
        yield()
        sizeAtReturn.complete(size)
    }
}

/** An engine that fails during a loan. test/native/backups-scenarios.ts cancels and closes with the real script. */
class LenderTest {
    @get:Rule
    val folder = TemporaryFolder()

    private val database by lazy { Database(File(folder.root, "messages.db")) }

    /** @param continueLoan the body of that method in JavaScript */
    private suspend fun lendUntilFailure(kind: String, continueLoan: String): Long {
        val root = Remote(
            bridgeTo(
                """
                lend: ({ database }) => ask('callback', database, { kind: '$kind', loan: 'a' }),
                'holdfast.continueLoan'() { $continueLoan },
                """,
            ),
        )
        val error = assertFailsWith<HoldfastException> { root.call("lend", "database" to root.lenderOf(database)) {} }
        assertEquals(ErrorCode.SYSTEM, error.code)
        return database.sizeAtReturn.await()
    }

    private suspend fun failAfter(vararg statements: String) = lendUntilFailure(
        "withConnection",
        """
        globalThis.statements ??= ${statements.map { "'$it'" }};
        return globalThis.statements.shift() ?? new Promise(() => holdfastHost.send('no JSON'));
        """,
    )

    @Test
    fun `a failed engine leaves no transaction open, and loses no write`() = suspending {
        database.run("PRAGMA journal_mode = WAL")
        database.run("CREATE TABLE writes (id INTEGER PRIMARY KEY)")
        var writes = 0
        val writer = launch(Dispatchers.IO) {
            while (isActive) database.run(WRITE).also { writes += 1 }
        }
        failAfter("BEGIN IMMEDIATE", "SELECT 1")
        writer.cancelAndJoin()
        assertEquals(listOf("BEGIN IMMEDIATE", "SELECT 1", "COMMIT"), database.statements)
        assertTrue(writes > 0)
        assertEquals(listOf(listOf("${writes + 1}")), Database(database.path).run("SELECT count(*) FROM writes"))
    }

    @Test
    fun `a failed engine leaves a transaction of the app alone`() = suspending {
        database.run("BEGIN")
        failAfter("BEGIN IMMEDIATE")
        assertEquals(listOf("BEGIN IMMEDIATE"), database.statements)
        database.run("COMMIT")
    }

    @Test
    fun `the app opens its database only when a failed engine can rename no file`() = suspending {
        val staged = File(folder.root, "staged").apply { writeText("restored") }
        val size = lendUntilFailure(
            "whileClosed",
            """
            holdfastHost.send('no JSON');
            for (const start = Date.now(); Date.now() - start < 300; );
            holdfastHost.files.rename('$staged', '${database.path}');
            return new Promise(() => {});
            """,
        )
        assertEquals("restored".length.toLong(), size)
    }
}
