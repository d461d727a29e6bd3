package holdfast.internal

import holdfast.BackupKey
import kotlinx.serialization.json.JsonArray
import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.JsonNull
import kotlinx.serialization.json.JsonObject
import kotlinx.serialization.json.JsonPrimitive
import kotlinx.serialization.json.boolean
import kotlinx.serialization.json.jsonArray
import kotlinx.serialization.json.jsonObject
import kotlinx.serialization.json.jsonPrimitive
import kotlinx.serialization.json.long
import java.io.File
import java.util.Base64

/** Gives JSON in ASCII, because the engine's bridge spoils other characters. */
internal fun jsonText(value: Any?): String = buildString {
    for (unit in toJson(value).toString()) {
        if (unit <= '~') append(unit) else append("\\u").append(unit.code.toShort().toHexString())
    }
}

private fun toJson(value: Any?): JsonElement = when (value) {
    null, Unit -> JsonNull
    is String -> JsonPrimitive(value)
    is Number -> JsonPrimitive(value)
    is Boolean -> JsonPrimitive(value)
    is BackupKey -> JsonPrimitive(value.toHex())
    is ByteArray -> JsonPrimitive(Base64.getUrlEncoder().withoutPadding().encodeToString(value))
    is File -> JsonPrimitive(value.absolutePath)
    is Callback -> JsonPrimitive(value.id)
    is List<*> -> JsonArray(value.map(::toJson))
    is Map<*, *> -> JsonObject(value.entries.associate { (name, item) -> name as String to toJson(item) })
    else -> error("${value.javaClass.name} has no form in JSON")
}

internal operator fun JsonElement.get(name: String): JsonElement = jsonObject[name] ?: JsonNull

internal fun JsonElement.orNull(): JsonElement? = takeUnless { it is JsonNull }

internal fun JsonElement.asString(): String = jsonPrimitive.also { require(it.isString) }.content

internal fun JsonElement.asLong(): Long = jsonPrimitive.long

internal fun JsonElement.asBoolean(): Boolean = jsonPrimitive.boolean

internal fun JsonElement.asBackupKey(): BackupKey = BackupKey.fromHex(asString())

internal fun JsonElement.asByteArray(): ByteArray = Base64.getUrlDecoder().decode(asString())

internal fun <T> JsonElement.asList(decode: (JsonElement) -> T): List<T> = jsonArray.map(decode)

internal fun <T> JsonElement.asMap(decode: (JsonElement) -> T): Map<String, T> =
    jsonObject.mapValues { decode(it.value) }
