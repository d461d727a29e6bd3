package holdfast

import kotlin.test.Test
import kotlin.test.assertEquals
import kotlin.test.assertFailsWith
import kotlin.test.assertFalse
import kotlin.test.assertNotEquals

class BackupKeyTest {
    private val key = BackupKey.generate()

    @Test
    fun `converts to and from copies of its bytes`() {
        val bytes = key.toBytes()
        val copy = BackupKey.fromBytes(bytes)
        bytes.fill(0)
        assertEquals(key, copy)
        assertEquals(key, BackupKey.fromHex(key.toHex().uppercase()))
        assertNotEquals(key, BackupKey.fromBytes(bytes))
    }

    @Test
    fun `prints the same as any other key`() {
        val (one, other) = listOf(key, BackupKey.generate()).map { PreparedBackup(emptyList(), it) }
        assertEquals("$one ${one.hashCode()}", "$other ${other.hashCode()}")
    }

    @Test
    fun `refuses what is no key, without quoting it`() {
        val error = assertFailsWith<HoldfastException> { BackupKey.fromHex(key.toHex().dropLast(1) + "x") }
        assertFalse(key.toHex().take(8) in error.stackTraceToString())
        assertFailsWith<HoldfastException> { BackupKey.fromBytes(ByteArray(31)) }
    }
}
