package holdfast

import com.dokar.quickjs.quickJs
import holdfast.internal.HostException
import holdfast.internal.KNOWN_QUICKJS_VERSION
import holdfast.internal.ScriptFunction
import kotlinx.coroutines.Dispatchers
import kotlin.random.Random
import kotlin.test.Test
import kotlin.test.assertContentEquals
import kotlin.test.assertEquals
import kotlin.test.assertFailsWith

class ScriptFunctionTest {
    @Test
    fun `knows the bytecode of the engine that the library depends on`() = suspending {
        quickJs(Dispatchers.Default) { assertEquals(KNOWN_QUICKJS_VERSION, version) }
    }

    @Test
    fun `passes any bytes or none, with and without bytecode`() = suspending {
        // A length takes one more byte for each seven bits.
        val lengths = listOf(0, 7, 14, 21).flatMap { bits -> listOf((1 shl bits) - 1, 1 shl bits) }
        quickJs(Dispatchers.Default) {
            evaluate<Any?>("var taken; function take(buffer) { taken = buffer && new Int8Array(buffer.transfer()); }")
            for (usesBytecode in listOf(true, false)) {
                val take = ScriptFunction(this, "take", usesBytecode)
                for (bytes in lengths.map(Random(1)::nextBytes) + null) {
                    take.call(bytes)
                    assertContentEquals(bytes, evaluate<Any?>("taken") as ByteArray?)
                }
            }
        }
    }

    @Test
    fun `refuses bytecode that does not end with the placeholder`() = suspending {
        quickJs(Dispatchers.Default) { assertFailsWith<HostException> { ScriptFunction(this, "take(1.5) // ") } }
    }
}
