package app

import kotlinx.coroutines.runBlocking
import kotlinx.serialization.json.JsonArray
import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.JsonObject
import kotlinx.serialization.json.JsonPrimitive
import java.io.File

typealias Report = Map<String, Any?>

val scenarioSteps = mapOf<String, suspend Phone.() -> Report>(
    "tour" to Phone::tour,
    "extras" to Phone::extras,
    "backup" to Phone::backup,
    "restore" to Phone::restore,
    "cancel" to Phone::cancelBackup,
)

fun runStep(steps: Map<String, suspend Phone.() -> Report>, args: Array<String>) = runBlocking {
    val (step, settingsFile) = args
    println(toJson(steps.getValue(step)(Phone(File(settingsFile)))))
}

fun toJson(value: Any?): JsonElement = when (value) {
    is Map<*, *> -> JsonObject(value.entries.associate { "${it.key}" to toJson(it.value) })
    is List<*> -> JsonArray(value.map(::toJson))
    is Number -> JsonPrimitive(value)
    is Boolean -> JsonPrimitive(value)
    else -> JsonPrimitive(value?.toString())
}
