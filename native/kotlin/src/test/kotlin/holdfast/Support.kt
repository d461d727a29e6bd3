package holdfast

import holdfast.internal.Bridge
import holdfast.internal.jsonText
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.runBlocking
import kotlinx.coroutines.withTimeout
import kotlinx.serialization.json.Json

fun suspending(test: suspend CoroutineScope.() -> Unit): Unit = runBlocking { withTimeout(120_000, test) }

fun jsonOf(vararg members: Pair<String, Any?>) = Json.parseToJsonElement(jsonText(members.toMap()))

/** Has a small script in place of the SDK. [methods] are the members of an object in JavaScript. */
internal fun bridgeTo(methods: String) = Bridge {
    """
    const send = (message) => holdfastHost.send(JSON.stringify(message));
    const waiting = [];
    const ask = (method, ...params) => new Promise((resolve) => send({ id: waiting.push(resolve) - 1, method, params }));
    const aborted = Promise.withResolvers();
    const methods = { close() {}, $methods };
    globalThis.Holdfast = {
      receive(text) {
        const { id, method, params, ...reply } = JSON.parse(text);
        if (method === undefined) return waiting[id](reply);
        if (method === 'abort') return aborted.resolve();
        Promise.resolve(methods[method](params.args, params)).then(
          (result) => send({ id, result }),
          (error) => send({ id, error }),
        );
      },
    };
    """
}
