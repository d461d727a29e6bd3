package holdfast.internal

import holdfast.ErrorCode
import holdfast.HoldfastException
import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.JsonPrimitive
import kotlinx.serialization.json.booleanOrNull
import kotlinx.serialization.json.doubleOrNull
import kotlinx.serialization.json.jsonPrimitive
import kotlinx.serialization.json.longOrNull

/** A failure whose message is known to hold no secret. */
internal class HostException(override val message: String) : Exception(message)

/** Other messages may quote a URL, a header, or JSON with a key in it. */
internal val Throwable.safeMessage: String
    get() = if (this is HostException) message else javaClass.simpleName

/** Keeps the cause only if the engine's native library is missing or was shrunk wrongly, which quotes no data. */
internal fun bridgeFailure(error: Throwable): HoldfastException = HoldfastException(
    ErrorCode.SYSTEM,
    "the bridge to Holdfast's script has failed: ${error.safeMessage}",
    cause = error as? LinkageError,
)

/** @param thrownBy gives what the callback with this number threw last */
internal fun JsonElement.asError(thrownBy: (Long) -> Throwable?): Throwable {
    val data = this["data"]
    val message = this["message"].asString()
    val cause = data["callback"].orNull()?.let { thrownBy(it.asLong()) }
    val code = data["code"].orNull()?.asString() ?: return cause ?: HoldfastException(ErrorCode.SYSTEM, message)
    return HoldfastException(
        ErrorCode.entries.find { it.value == code } ?: ErrorCode.UNRECOGNISED,
        message,
        data["evidence"].orNull()?.asMap { it.jsonPrimitive.asEvidence() }.orEmpty(),
        data["isRetryable"].asBoolean(),
        cause,
    )
}

private fun JsonPrimitive.asEvidence(): Any =
    if (isString) content else booleanOrNull ?: longOrNull ?: doubleOrNull ?: content

internal fun <T> decodeSafely(json: JsonElement, decode: (JsonElement) -> T): T =
    runCatching { decode(json) }.getOrElse { throw bridgeFailure(it) }
