package holdfast.internal

import com.dokar.quickjs.QuickJs
import com.dokar.quickjs.QuickJsException
import com.dokar.quickjs.binding.function
import kotlinx.coroutines.channels.Channel
import kotlinx.coroutines.launch
import java.util.Base64

private const val SCRIPT_STACK_BYTES = 1L shl 20

/** Far more than the script may use, because QuickJS would crash the process at the real end of the stack. */
private const val THREAD_STACK_BYTES = 4 * SCRIPT_STACK_BYTES

internal class Message(val text: String, val payload: ByteArray? = null)

internal fun readResource(name: String): String {
    val stream = Engine::class.java.getResourceAsStream("/holdfast/$name")
        ?: throw HostException("the app lacks the resource holdfast/$name")
    return stream.use { it.readBytes().decodeToString() }
}

/**
 * Runs a script in QuickJS, on a thread of its own. prelude.js is the other half.
 *
 * @param onMessage is called on that thread, and must return at once
 * @param onFailure is called once, after a lost message has ended this engine
 */
internal class Engine(
    private val script: () -> String,
    private val onMessage: (Message) -> Unit,
    private val onFailure: (Throwable) -> Unit,
) {
    private val thread = singleThread("holdfast-engine", THREAD_STACK_BYTES)
    private val inbox = Channel<Message>(Channel.UNLIMITED)
    private var quickJs: QuickJs? = null
    private var undelivered: Message? = null
    private var failure: Throwable? = null

    init {
        background.launch(thread) {
            while (failure == null) runCatching { deliver(inbox.receive()) }.onFailure { failure = it }
            inbox.cancel()
            failure?.let(onFailure)
            runCatching { quickJs?.close() }
            thread.close()
        }
    }

    /** Returns at once, on any thread. Messages keep their order. */
    fun post(message: Message) {
        inbox.trySend(message)
    }

    private suspend fun deliver(message: Message) {
        val started = quickJs ?: start().also { quickJs = it }
        undelivered = message
        try {
            started.evaluate<Any?>("holdfastDeliver()")
        } catch (error: QuickJsException) {
            // It also throws for a rejected promise that has no handler yet, which harms no call.
            if (undelivered != null) throw error
        } finally {
            undelivered = null
        }
    }

    private suspend fun start(): QuickJs {
        val created = QuickJs.create(thread)
        try {
            created.maxStackSize = SCRIPT_STACK_BYTES
            created.function("holdfastKotlin") { args -> callFromScript(args[0] as String, args.drop(1)) }
            // The value of the last statement would be converted for Kotlin, and it can have cycles.
            for (source in listOf(readResource("prelude.js"), script())) created.evaluate<Any?>("$source\n;null")
            return created
        } catch (error: Throwable) {
            created.close()
            throw error
        }
    }

    private fun send(message: Message) {
        runCatching { onMessage(message) }.onFailure { failure = it }
    }

    /** Returns an error as a list, so that nothing but its safe message reaches the script. */
    private fun callFromScript(name: String, args: List<Any?>): Any? = try {
        val result = when (name) {
            "text" -> undelivered?.text
            "payload" -> undelivered?.payload
            "delivered" -> undelivered = null
            "send" -> send(Message(args[0] as String, args.getOrNull(1) as ByteArray?))
            else -> callHostFunction(name, args)
        }
        if (result is ByteArray) Base64.getEncoder().encodeToString(result) else result
    } catch (error: Throwable) {
        listOf(jsonText(error.safeMessage))
    }
}
