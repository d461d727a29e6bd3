package bench

import app.PATIENCE_MS
import app.Phone
import holdfast.internal.Argon2id
import holdfast.internal.Engine
import holdfast.internal.Http
import holdfast.internal.Message
import holdfast.internal.asLong
import holdfast.internal.asString
import holdfast.internal.background
import holdfast.internal.get
import holdfast.internal.jsonText
import holdfast.internal.nextId
import holdfast.internal.orNull
import kotlinx.coroutines.channels.Channel
import kotlinx.coroutines.delay
import kotlinx.coroutines.launch
import kotlinx.serialization.json.Json
import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.JsonObject
import kotlinx.serialization.json.JsonPrimitive
import kotlinx.serialization.json.jsonArray
import kotlinx.serialization.json.jsonObject
import java.io.File
import java.util.concurrent.ConcurrentHashMap

private const val TO_VERSION_1 =
    "{ const { random, send } = holdfastHost; holdfastHost = { send, random: (length) => random(length).toHex() }; }"

/** A host of version 1 for the script of release 0.5, in the library's engine. It makes one call at a time. */
class EarlierHost(private val phone: Phone) {
    private val replies = Channel<JsonElement>()
    private val items = ConcurrentHashMap<String, String>()
    private val http = Http(phone.client)
    private val engine: Engine = Engine(
        script = { TO_VERSION_1 + File(phone.setting("script")).readText() },
        onMessage = { background.launch { runCatching { receive(it) }.onFailure(replies::close) } },
        onFailure = replies::close,
    )

    suspend fun connect() = call("connect", mapOf("profile" to phone.setting("profile"), "patienceMs" to PATIENCE_MS))

    suspend fun call(method: String, vararg params: Any): JsonElement {
        post("id" to nextId(), "method" to method, "params" to params.toList())
        val reply = replies.receive()
        check(reply["error"].orNull() == null) { reply["error"] }
        return reply["result"]
    }

    private fun post(vararg members: Pair<String, Any?>) = engine.post(Message(jsonText(members.toMap())))

    private suspend fun receive(message: Message) {
        val json = Json.parseToJsonElement(message.text)
        val method = json["method"].orNull()?.asString() ?: return replies.send(json)
        val params = json["params"].jsonArray
        val result = when (method) {
            "http" -> fetch(params[0].jsonObject)
            "argon2id" -> Argon2id.hash(params[0])
            "sleep" -> delay(params[0].asLong())
            "getItem" -> items[params[0].asString()]
            "setItem" -> items.set(params[0].asString(), params[1].asString())
            "login" -> phone.post("/login", params[0]["clientKey"].toString())
            else -> error("there is no request $method")
        }
        post("id" to json["id"].asLong(), "result" to result)
    }

    private suspend fun fetch(request: JsonObject): Map<*, *> {
        val defaults = mapOf("bytesMax" to JsonPrimitive(4 shl 20), "headers" to JsonObject(emptyMap()))
        val answer = http.fetch(JsonObject(defaults + request), request["body"]?.orNull()?.asString()?.toByteArray())
        return answer.result as Map<*, *> + ("body" to answer.payload?.decodeToString())
    }
}
