package holdfast.internal

import com.dokar.quickjs.QuickJs
import okio.Buffer
import java.util.Base64

/** Before you change this, compare the format below with `JS_ReadObjectRec` and `JS_ReadArrayBuffer` in quickjs.c. */
internal const val KNOWN_QUICKJS_VERSION = "2026-06-04"

private const val TAG_FLOAT64 = 6
private const val TAG_ARRAY_BUFFER = 15
private const val NOT_RESIZABLE = -1

/** A fraction, because an integer would be a part of an instruction, and not a constant. */
private const val PLACEHOLDER = 0.5

/**
 * A global function of the script that takes an `ArrayBuffer`, or nothing.
 *
 * quickjs-kt leaks every byte array that it converts, and base64 would take half of a restore's time. But it frees
 * bytecode, which ends with its constants. So a call is compiled once, and the bytes replace its only constant.
 * They follow their length, so QuickJS copies them and never parses them.
 *
 * @param usesBytecode is false if an app brings another QuickJS, whose format may differ
 */
internal class ScriptFunction(
    private val quickJs: QuickJs,
    private val name: String,
    usesBytecode: Boolean = quickJs.version == KNOWN_QUICKJS_VERSION,
) {
    private val emptyCall = quickJs.compile("$name()")
    private val callPrefix = if (usesBytecode) withoutPlaceholder(quickJs.compile("$name($PLACEHOLDER)")) else null

    suspend fun call(bytes: ByteArray?) {
        when {
            bytes == null -> quickJs.evaluate<Any?>(emptyCall)
            callPrefix != null -> quickJs.evaluate<Any?>(callPrefix + arrayBufferHeader(bytes.size) + bytes)
            else -> quickJs.evaluate<Any?>("$name(Uint8Array.fromBase64('${bytes.toBase64()}').buffer)")
        }
    }
}

internal fun ByteArray.toBase64(): String = Base64.getEncoder().encodeToString(this)

private fun withoutPlaceholder(bytecode: ByteArray): ByteArray {
    val constant = Buffer().writeByte(TAG_FLOAT64).writeLongLe(PLACEHOLDER.toBits()).readByteArray()
    val prefix = bytecode.copyOf(bytecode.size - constant.size)
    if (!bytecode.contentEquals(prefix + constant)) throw HostException("the bytecode of QuickJS has an unknown format")
    return prefix
}

private fun arrayBufferHeader(length: Int): ByteArray =
    Buffer().writeByte(TAG_ARRAY_BUFFER).writeLeb128(length).writeLeb128(NOT_RESIZABLE).readByteArray()

/** Takes the value as unsigned. */
private fun Buffer.writeLeb128(value: Int): Buffer {
    val rest = value ushr 7
    return if (rest == 0) writeByte(value) else writeByte(value or 0x80).writeLeb128(rest)
}
